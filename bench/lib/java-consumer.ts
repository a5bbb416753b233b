/** Apache Kafka's own `ConsumerPerformance`, in a JVM of its own. */
import { javaLoadOk } from '../../test/harness/apache.ts'
import { asArgs, asProperties } from './java-producer.ts'
import type { Run } from './rounds.ts'
import type { Settings } from './servers.ts'

interface Source {
  readonly port: number
  readonly topic: string
  /** Of the client. */
  readonly properties?: Settings
}

/** Reads from the start of the topic, in a new group. The time to join the group does not count. */
export async function runConsumer(
  { port, topic, properties = {} }: Source,
  records: number,
  recordBytes: number,
): Promise<Run> {
  const options = {
    '--bootstrap-server': `127.0.0.1:${port}`,
    '--topic': topic,
    '--group': crypto.randomUUID(),
    '--num-records': records,
    '--timeout': 60_000,
  }
  const { stdout } = await javaLoadOk(
    'org.apache.kafka.tools.ConsumerPerformance',
    [...asArgs(options), ...asProperties(properties).flatMap((it) => ['--command-property', it])],
    { timeoutMs: 300_000 },
  )
  // Start and end; MB, MB/s, records, records/s; rebalance ms, fetch ms, MB/s and records/s while fetching.
  const columns = stdout.trimEnd().split('\n').at(-1)?.split(', ') ?? []
  const [read, fetchMs] = [Number(columns[4]), Number(columns[7])]
  if (!(read >= records)) throw new Error(`ConsumerPerformance said: ${stdout}`)
  return { records: read, bytes: read * recordBytes, seconds: fetchMs / 1000 }
}

/** Clusters and kafkajs clients that end with their test. */
import { createRequire } from 'node:module'
import type * as KafkaJs from 'kafkajs'
import { onTestFinished } from 'vitest'
import type { ClusterOptions, TestCluster, TestClusterError } from '#app/testing'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

const { Kafka, logLevel } = createRequire(import.meta.url)('kafkajs') as typeof KafkaJs

export const PATIENT = { timeout: WAIT_MS, interval: 10 }

/** Has the topic `orders` unless the options name others. */
export async function cluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const kafka = await startTestCluster({ topics: ['orders'], ...options })
  onTestFinished(async () => {
    await kafka.close()
  })
  return kafka
}

export function client(
  kafka: TestCluster,
  config: Partial<KafkaJs.KafkaConfig> = {},
): KafkaJs.Kafka {
  return new Kafka({
    brokers: kafka.addresses,
    clientId: 'shop',
    logLevel: logLevel.NOTHING,
    connectionTimeout: PATIENT.timeout,
    retry: { initialRetryTime: 10, retries: 20 },
    ...config,
  })
}

export async function connected<T extends Pick<KafkaJs.Admin, 'connect' | 'disconnect'>>(
  it: T,
): Promise<T> {
  onTestFinished(() => it.disconnect())
  await it.connect()
  return it
}

/** Returns a function that writes one value to `orders`. */
export async function seller(
  kafka: TestCluster,
  config: KafkaJs.ProducerConfig = {},
): Promise<(value: string) => Promise<unknown>> {
  const producer = await connected(client(kafka).producer(config))
  return (value) => producer.send({ topic: 'orders', messages: [{ value }] })
}

/** A member of a group that reads new records and collects their values. */
export async function reader(
  from: KafkaJs.Kafka,
  groupId: string,
  topics = ['orders'],
): Promise<{ seen: string[]; consumer: KafkaJs.Consumer }> {
  const consumer = await connected(
    from.consumer({ groupId, maxWaitTimeInMs: 50, heartbeatInterval: 100 }),
  )
  const seen: string[] = []
  await consumer.subscribe({ topics })
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  return { seen, consumer }
}

export async function failureOf(work: () => unknown): Promise<TestClusterError> {
  try {
    await work()
  } catch (error) {
    return error as TestClusterError
  }
  throw new Error('It should have failed')
}

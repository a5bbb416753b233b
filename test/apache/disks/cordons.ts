/** Cordons (KIP-1066), set and seen with Apache Kafka's tools, and across the two programs. */
import { describeLogDirs } from '#client/admin'
import { expect, expectEqual } from '../../clients/records.ts'
import { TestClient } from '../../harness/client.ts'
import { MAIN } from '../../harness/command.ts'
import { eventually } from '../../harness/eventually.ts'
import { runOk } from '../../harness/processes.ts'
import { describePartitions } from '../cluster/admin.ts'
import type { Tools } from '../tools/tools.ts'
import { placesOf, type DiskCluster, type DiskNode } from './nodes.ts'

const KEY = 'cordoned.log.dirs'

/** The arguments of `kafka-configs`. Null removes the value. */
export function cordoning({ id }: DiskNode, value: string | null): string[] {
  const change = value === null ? ['--delete-config', KEY] : ['--add-config', `${KEY}=[${value}]`]
  return ['--alter', '--entity-type', 'brokers', '--entity-name', String(id), ...change]
}

/** Node 1 runs, as either program: both must give the same answers. */
export async function cordonLogDir(cluster: DiskCluster, topic: string): Promise<void> {
  const { one, controllerTools } = cluster
  const [a, b] = one.dirs
  await expectRefusal(one.tools, cordoning(one, '/no/such/dir'), 'InvalidRequestException')
  await expectRefusal(controllerTools, cordoning(one, b), 'InvalidConfigurationException')
  await one.tools.run('configs', cordoning(one, b))
  await cordoned(one, [b])
  await one.tools.run('topics', ['--create', '--topic', topic, '--replica-assignment', '1,1,1'])
  await eventually(`the replicas of ${topic}`, async () => {
    expectEqual('log dirs', await placesOf(one, topic), [a])
    return true
  })
  await controllerTools.run('configs', cordoning(one, null))
  await cordoned(one, [])
}

/** Both nodes run. Node 2 is cordoned by our command, and the controller on node 1 must obey. */
export async function cordonBroker({ one, two }: DiskCluster, topic: string): Promise<void> {
  const highwater = (verb: string) =>
    runOk(process.execPath, [MAIN, 'broker', verb, '2', '-b', one.tools.bootstrap])
  let attempts = 0
  const createOnBoth = () => {
    const name = `${topic}-${attempts++}`
    return one.tools.attempt('topics', ['--create', '--topic', name, '--replication-factor', '2'])
  }
  await eventually(
    'a topic on both brokers',
    async () => (await createOnBoth()).code === 0 || undefined,
  )

  await highwater('cordon')
  await cordoned(two, two.dirs)
  // A broker of Apache Kafka tells the controller only after it has answered.
  await eventually('the refusal of a topic on both brokers', async () => {
    const { stdout, stderr } = await createOnBoth()
    return /InvalidReplicationFactorException.*cordoned/.test(stdout + stderr) || undefined
  })
  await one.tools.createTopic(topic, 4)
  await eventually(`the replicas of ${topic}`, async () => {
    const partitions = await describePartitions(one.tools, ['--topic', topic])
    expectEqual(
      'brokers',
      partitions.map(({ replicas }) => String(replicas)),
      ['1', '1', '1', '1'],
    )
    return true
  })

  await highwater('uncordon')
  await eventually(
    'a topic on both brokers again',
    async () => (await createOnBoth()).code === 0 || undefined,
  )
}

/** The `kafka-log-dirs` of 4.3.1 does not print the flag, so our client reads it from both programs. */
async function cordoned({ id, tools }: DiskNode, wanted: readonly string[]): Promise<void> {
  const client = new TestClient(tools.bootstrap)
  try {
    await eventually(`the cordon of broker ${id}`, async () => {
      const dirs = (await describeLogDirs(client, id, [])).filter(({ isCordoned }) => isCordoned)
      expectEqual('cordoned', dirs.map(({ path }) => path).sort(), wanted)
      return true
    })
  } finally {
    await client.close()
  }
}

async function expectRefusal(tools: Tools, args: string[], exception: string): Promise<void> {
  const { stdout, stderr } = await tools.attempt('configs', args)
  expect(exception, (stdout + stderr).includes(exception), stdout + stderr)
}

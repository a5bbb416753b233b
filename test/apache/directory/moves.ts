/** Two log dirs with finished and unfinished moves between them, handed over in both directions. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode } from '../../harness/apache.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import { Tools } from '../tools/tools.ts'

const TOPIC = 'wandering'
const THROTTLE = 'replica.alter.log.dirs.io.max.bytes.per.second'
/** Several times what Apache Kafka copies before its throttle takes hold. */
const RECORDS = 5000

export async function checkMoveHandover(): Promise<void> {
  const folder = temporaryFolder('moves')
  const [a, b] = [join(folder, 'a'), join(folder, 'b')]
  const highwater = await HighwaterNode.create({ logDir: `${a},${b}` })
  const tools = new Tools(highwater.bootstrap)
  await highwater.start()
  const nodeId = /^node\.id=(\d+)$/m.exec(readFileSync(join(a, 'meta.properties'), 'utf8'))?.[1]
  const apache = await ApacheNode.adopt(highwater.logDir, highwater.bootstrap, nodeId ?? '')
  await tools.createTopic(TOPIC, 1, { 'segment.bytes': '1048576' })
  const numbers = ['--num-records', String(RECORDS), '--record-size', '1000']
  await tools.run('producerPerformance', ['--topic', TOPIC, ...numbers, '--throughput', '-1'])
  const records = await tools.consume(TOPIC, RECORDS)

  const begin = async (to: string): Promise<void> => {
    const plan = join(folder, 'plan.json')
    const move = { topic: TOPIC, partition: 0, replicas: [Number(nodeId)], log_dirs: [to] }
    writeFileSync(plan, JSON.stringify({ version: 1, partitions: [move] }))
    const slowly = ['--execute', '--replica-alter-log-dirs-throttle', '1000']
    await tools.run('reassignments', ['--reassignment-json-file', plan, ...slowly])
  }
  const finish = async (to: string): Promise<void> => {
    const broker = ['--entity-type', 'brokers', '--entity-name', nodeId ?? '']
    await tools.run('configs', ['--alter', ...broker, '--delete-config', THROTTLE])
    await eventually('the move', async () => existsSync(join(to, `${TOPIC}-0`)) || undefined)
    expectEqual('the records', await tools.consume(TOPIC, RECORDS), records)
  }
  const isMovingTo = (to: string): boolean => readdirSync(to).some((it) => it.endsWith('-future'))

  await begin(b)
  await highwater.stop()
  expect('Highwater has left a future', isMovingTo(b))
  await apache.start()
  await finish(b)
  await begin(a)
  await apache.stop()
  expect('Apache Kafka has left a future', isMovingTo(a))
  await highwater.start()
  await finish(a)
  await highwater.stop()
  await apache.start()
  expectEqual('what Highwater has moved', await tools.consume(TOPIC, RECORDS), records)
  await apache.stop()
}

/**
 * One log directory, served in turn by Apache Kafka and Highwater: each opens what the other wrote, serves it,
 * continues it, and hands it back, after clean stops and after kill -9.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode } from '../../harness/apache.ts'
import { testsApache } from '../../harness/broker.ts'
import { isLong } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { brokerOn } from '../brokers.ts'
import { step } from '../step.ts'
import { dumpLogDir } from '../tools/dump-log.ts'
import { columns, lines, Tools } from '../tools/tools.ts'
import { checkMoveHandover } from './moves.ts'
import { checkRestored } from './restored.ts'
import {
  commitSome,
  createTopics,
  deleteSome,
  expectSameSight,
  look,
  writeRound,
  type Sight,
} from './workload.ts'

const prefix = 'exchange'
const END_GAPS = `${prefix}-compacted-0/00000000000000000000-highwater.gaps.deleted`

/** How each turn ends. Apache Kafka has the first turn. */
const ENDINGS: ReadonlyArray<'stop' | 'kill'> = isLong
  ? ['stop', 'stop', 'kill', 'kill', 'stop']
  : ['stop', 'kill', 'kill', 'stop']

test('both brokers serve and continue one directory in turn', { tags: 'long' }, async () => {
  const apache = await ApacheNode.create()
  const peer = await brokerOn(apache)
  const tools = new Tools(apache.bootstrap)
  const hasList = (): boolean => existsSync(join(apache.logDir, END_GAPS))
  let seen: Sight | undefined
  let configs: string[] = []
  for (const [index, ending] of ENDINGS.entries()) {
    const [round, broker] = [index + 1, index % 2 === 0 ? apache : peer]
    const deed = ENDINGS[index - 1] === 'kill' ? 'recovers it after kill -9' : 'serves it'
    await step(`turn ${round}: ${broker.title} ${deed}`, async () => {
      await broker.start()
      if (seen !== undefined) expectSameSight(await look(tools, prefix), seen)
      await write(tools, round)
      // Apache Kafka forgets a new log start when it is killed before its next checkpoint.
      if (round < 3 && ending === 'stop') await deleteSome(tools, prefix, round * 100)
      seen = await look(tools, prefix)
      if (round === 1) configs = await allConfigs(tools)
      if (round === 2) {
        const found = new Set(await allConfigs(tools))
        const differing = configs.filter((line) => !found.has(line))
        expectEqual('topic configs that Apache Kafka describes in another way', differing, [])
      }
      const writesList = !testsApache && broker === peer
      // The log's first full flush writes it, and may wait for those of all other logs.
      if (writesList && ending === 'kill')
        await eventually('the list of end gaps', () => hasList() || undefined)
      await broker[ending]()
      // Apache Kafka must remove the list, which its cleaner would outdate.
      expectEqual('the list of end gaps exists', hasList(), writesList)
    })
  }
  await step('DumpLogSegments reads every file that both have written', async () => {
    const found = await dumpLogDir(apache.logDir)
    expectEqual('complaints', found.complaints.slice(0, 20), [])
    expect('offset commits', (found.records.get('__consumer_offsets') ?? 0) > 1)
  })
})

if (!testsApache) {
  test('Apache Kafka serves a restored directory', checkRestored)
  test(
    'Apache Kafka goes on with a directory that Highwater formatted',
    { tags: 'long' },
    checkLeaving,
  )
  test(
    "each broker finishes the other's move between log dirs",
    { tags: 'long' },
    checkMoveHandover,
  )
}

async function write(tools: Tools, round: number): Promise<void> {
  if (round === 1) await createTopics(tools, prefix)
  // The first round fills several segments; later ones only add to them.
  await writeRound(tools, prefix, round, round === 1 ? 3000 : 500)
  await commitSome(tools, prefix, 100)
  await tools.createTopic(`${prefix}-of-round-${round}`, 1, { 'retention.ms': `${round}0000000` })
}

async function allConfigs(tools: Tools): Promise<string[]> {
  const entity = ['--entity-type', 'topics', '--entity-name', `${prefix}-gzip`]
  const text = await tools.run('configs', ['--describe', '--all', ...entity])
  return lines(text).filter((line) => line.startsWith('  '))
}

/** A directory that Highwater formatted itself: Apache Kafka opens it, continues it and hands it back. */
async function checkLeaving(): Promise<void> {
  const highwater = await HighwaterNode.create()
  const tools = new Tools(highwater.bootstrap)
  const topic = 'leaving'
  const group = ['--topic', topic, '--group', 'leaving-group', '--from-beginning']
  const write = (round: number): Promise<void> =>
    tools.produce(
      topic,
      Array.from({ length: 50 }, (_, index) => `key-${index}:round ${round}`),
    )
  const read = async (rounds: number): Promise<string[]> => {
    const committed = ['--describe', '--group', 'leaving-group']
    const group = columns(await tools.run('consumerGroups', committed), /^leaving-group/)
    return [...(await tools.consume(topic, 50 * rounds)), ...group.slice(0, 5)]
  }
  await highwater.start()
  await write(1)
  await tools.run('consoleConsumer', [...group, '--max-messages', '20'])
  const first = await read(1)
  await highwater.stop()
  const [, nodeId] =
    /^node\.id=(\d+)$/m.exec(readFileSync(join(highwater.logDir, 'meta.properties'), 'utf8')) ?? []
  const apache = await ApacheNode.adopt(highwater.logDir, highwater.bootstrap, nodeId ?? '')
  await apache.start()
  expectEqual('what Apache Kafka sees', await read(1), first)
  await write(2)
  await tools.run('consoleConsumer', [...group, '--max-messages', '30'])
  const second = await read(2)
  await apache.stop()
  await highwater.start()
  expectEqual('what Highwater sees again', await read(2), second)
  await highwater.stop()
}

/** What a command has reported survives a power cut: its files, and the offsets that it has moved. */
import { globSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { groupOffsets } from '#client/admin'
import type { GroupRef } from '#client/admin'
import type { TestCluster } from '#app/testing'
import { moveOffsets } from '../../src/operations/console/actions/offsets.ts'
import { callHere } from '../harness/cli.ts'
import type { CommandOptions } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { projectRoot, temporaryFolder } from '../harness/processes.ts'
import { unflushedBy } from '../harness/real-flushes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const PLAN = JSON.stringify({
  partitions: [{ topic: 'moving', partition: 0, replicas: [1, 2, 3] }],
})

let kafka: TestCluster

beforeAll(async () => {
  const topics = {
    orders: { partitions: 1, config: { 'flush.messages': '1' } },
    moving: { partitions: 1, replicationFactor: 2 },
  }
  kafka = await startTestCluster({
    brokers: 3,
    config: { 'log.flush.before.ack': 'false' },
    topics,
  })
  await kafka.topic('orders').seed(['a', 'b', 'c', 'd'])
})

afterAll(() => kafka.close())

async function ok(line: string, { env, stdin = '' }: CommandOptions = {}): Promise<string> {
  const options = { stdin, env: { HIGHWATER_BOOTSTRAP: kafka.bootstrap, ...env } }
  const { code, stderr } = await callHere(line.split(' '), options)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stderr
}

test.for([
  ['secure --init DIR/new/keys', 'secure --issue DIR/new/keys --client app --node 1'],
  ['context set a a:1', 'context set b b:1', 'context use b', 'context delete a --yes'],
  ['user create alice --client-config DIR/alice.properties'],
  ['reassign start - --save-rollback DIR/back.json --yes'],
  ['format --standalone -t AAAAAAAAAAAAAAAAAAAAZQ --set log.dirs=DIR/new/data'],
])('%s flushes its files and their names', async (lines) => {
  const folder = temporaryFolder('flushed')
  const env = {
    XDG_CONFIG_HOME: join(folder, 'config'),
    ...(lines[0]?.startsWith('context') && { HIGHWATER_BOOTSTRAP: undefined }),
  }
  for (const line of lines) {
    const run = () => ok(line.replace('DIR', folder), { env, stdin: PLAN })
    expect(await unflushedBy(folder, run), line).toEqual([])
  }
  expect(readdirSync(folder)).not.toEqual([])
})

test('commands write with node:fs only through durable-files.ts, or what ends with their process', () => {
  const writing = globSync('src/app/cli/**/*.ts', { cwd: projectRoot })
    .filter((file) => !/\.(test|fixture)\.ts$/.test(file))
    .filter((file) =>
      /\b(write|append|copy|cp|rename|createWrite)\w*[^{}]*\} from 'node:fs/.test(
        readFileSync(join(projectRoot, file), 'utf8'),
      ),
    )
  expect(writing.map((file) => file.replaceAll('\\', '/')).toSorted()).toEqual([
    'src/app/cli/durable-files.ts',
    'src/app/cli/local-cluster/start-again.ts',
    'src/app/cli/test-cluster-security.ts',
  ])
})

async function offsetsAfterPowerCut(group: GroupRef): Promise<number[]> {
  await (await kafka.powerCut()).end()
  const client = new TestClient(kafka.bootstrap)
  const offsets = await groupOffsets(client, group)
  await client.close()
  return offsets.map(({ offset }) => offset)
}

test('a reset and a skip of offsets survive a power cut of all brokers', async () => {
  const group = { group: 'billing', kind: 'classic' } as const
  expect(await ok('group reset-offsets billing -t orders --to 2 --execute --yes')).toBe('')
  expect(await offsetsAfterPowerCut(group)).toEqual([2])
  await ok('group skip billing -t orders:0 --yes')
  expect(await offsetsAfterPowerCut(group)).toEqual([3])
})

test("a reset of a share group's offsets survives a power cut of all brokers", async () => {
  await ok('group reset-offsets workers --group-type share -t orders --to 1 --execute --yes')
  expect(await offsetsAfterPowerCut({ group: 'workers', kind: 'share' })).toEqual([1])
})

test("the console's move of offsets survives a power cut of all brokers", async () => {
  await ok('group reset-offsets audit -t orders --to 1 --execute --yes')
  const client = new TestClient(kafka.bootstrap)
  const moves = [{ topic: 'orders', partition: 0, current: 1, offset: 3 }]
  await moveOffsets.run({ client } as never, { group: 'audit', moves, force: true })
  await client.close()
  expect(await offsetsAfterPowerCut({ group: 'audit', kind: 'classic' })).toEqual([3])
})

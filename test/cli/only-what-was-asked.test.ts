/**
 * A command changes only what it was asked to change.
 *
 * @module-tag ci
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { describeConfigs } from '#client/admin'
import type { ConfigKind } from '#client/admin'
import { listUsers } from '#client/security'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'
import { startTeams } from '../harness/teams.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const home = temporaryFolder('home')
let kafka: TestCluster
let client: TestClient

beforeAll(async () => {
  kafka = await startTestCluster({ brokers: 3, config: { 'default.replication.factor': 1 } })
  client = new TestClient(kafka.bootstrap)
})
afterAll(async () => {
  await client.close()
  await kafka.close()
})

function hw(line: string, stdin = ''): Promise<Finished> {
  const env = { HIGHWATER_BOOTSTRAP: kafka.bootstrap, XDG_CONFIG_HOME: home }
  return highwater(line.split(' '), { stdin, env })
}

async function ok(line: string, stdin?: string): Promise<void> {
  const { code, stderr } = await hw(line, stdin)
  expect(code, `${line}: ${stderr}`).toBe(0)
}

it('looking at groups, transactions or a missing topic creates no topic', async () => {
  // A test cluster has its offsets topic from the start, so this needs a new node.
  const teams = await startTeams()
  onTestFinished(() => teams.stop())
  await teams.admin('topic create t')
  expect((await teams.admin('group reset-offsets g -t t --to start')).code).toBe(0)
  for (const line of [
    'group describe g',
    'group delete g',
    'group delete-offsets g -t t:0',
    'txn describe x',
    'consume missing -G g -e',
  ]) {
    expect((await teams.admin(line)).stderr, line).toMatch(/NOT_FOUND|UNKNOWN_TOPIC/)
  }
  const { stdout } = await teams.admin('topic list --internal --format json')
  expect(JSON.parse(stdout)).toMatchObject({ topics: [{ name: 't' }] })
})

describe("reassign leaves an operator's throttles as they were", () => {
  const LIST = 'leader.replication.throttled.replicas'
  const RATE = 'leader.replication.throttled.rate'
  const OPERATORS = [[`${LIST}=1:1`], [`${LIST}=0:1`], [`${RATE}=123456789`], []]
  const plan = (replicas: number[]): string =>
    JSON.stringify({ partitions: [{ topic: 'moved', partition: 0, replicas }] })

  async function throttlesOf(kind: ConfigKind, name: string): Promise<string[]> {
    const values = await describeConfigs(client, { kind, name })
    return values
      .filter((it) => it.name.includes('throttled') && it.source === kind)
      .map((it) => `${it.name}=${it.value}`)
  }
  const throttles = (): Promise<string[][]> =>
    Promise.all([
      throttlesOf('topic', 'moved'),
      throttlesOf('topic', 'other'),
      throttlesOf('broker', '1'),
      throttlesOf('broker', '2'),
    ])

  beforeAll(async () => {
    await ok(`topic create moved -p 2 -r 1 -c ${LIST}=1:1`)
    await ok(`topic create other -r 1 -c ${LIST}=0:1`)
    await ok('reassign start - --wait 5m', plan([1]))
    await ok(`config set broker 1 ${RATE}=123456789`)
  })

  it('after start --wait', async () => {
    await expect.poll(throttles).toEqual(OPERATORS)
    await ok('reassign start - --throttle 50MB --wait 5m', plan([1, 2]))
    await expect.poll(throttles).toEqual(OPERATORS)
  })

  it('after cancel', async () => {
    await ok('reassign start - --wait 5m', plan([1, 2]))
    // The move cannot end, because its new broker is cut off from the leader.
    const cut = kafka.cut(kafka.broker(3), kafka.broker(1))
    await ok('reassign start - --throttle 123456789', plan([1, 2, 3]))
    await expect.poll(() => throttlesOf('topic', 'moved')).toContain(`${LIST}=1:1,0:1,0:2`)
    await ok('reassign cancel moved:0')
    cut.end()
    const [moved, other] = OPERATORS
    await expect
      .poll(throttles)
      .toEqual([moved, other, expect.arrayContaining([`${RATE}=123456789`]), []])
  })
})

it("user update keeps each mechanism's iterations", async () => {
  const iterations = async (): Promise<unknown> =>
    (await listUsers(client))
      .get('u')
      ?.map((it) => it.iterations)
      .sort((a, b) => a - b)
  await ok('user create u --generate')
  await expect.poll(iterations).toEqual([4096, 4096])
  await ok('user update u --generate --mechanism SCRAM-SHA-512 --iterations 5000')
  await expect.poll(iterations).toEqual([4096, 5000])
  await ok('user update u --generate')
  expect(await iterations()).toEqual([4096, 5000])
})

it('context set keeps the rest of the file, and redirects no command', async () => {
  const path = join(home, 'highwater', 'config.json')
  const file = {
    comment: 'mine',
    current: null,
    contexts: { dev: { bootstrap: 'a:1', owner: 'me' } },
  }
  mkdirSync(join(home, 'highwater'))
  writeFileSync(path, JSON.stringify(file))
  await ok('context set prod b:2')
  expect(JSON.parse(readFileSync(path, 'utf8'))).toEqual({
    ...file,
    contexts: { ...file.contexts, prod: { bootstrap: 'b:2' } },
  })
})

describe('a dry run and the real run', () => {
  const topicsLike = async (name: string): Promise<string[]> =>
    (await client.metadata(null)).topics.flatMap((it) => (it.name?.includes(name) ? it.name : []))

  it.each([
    ['two', 'two two.delayed'],
    ['three', 'three three.delayed dlq.three'],
    ['wide', 'wide wide.delayed dlq.wide -p 20'],
    ['kept', 'kept kept.delayed -p 20 -c retention.ms=-1'],
  ])('both leave ordinary topics with the names of queue %s', async (name, topics) => {
    await ok(`topic create ${topics}`)
    const before = await topicsLike(name)
    for (const flag of ['--dry-run', '--yes']) {
      const { code, stderr } = await hw(`queue delete ${name} ${flag}`)
      expect([code, stderr]).toEqual([1, expect.stringContaining('there is no job queue')])
    }
    expect(await topicsLike(name)).toEqual(before)
  })

  it('both find what an interrupted deletion has left of a queue', async () => {
    await ok('queue create halved')
    await ok('topic delete halved --force')
    expect((await hw('queue delete halved --dry-run')).stdout).toContain(
      'halved.delayed, dlq.halved',
    )
    await ok('queue delete halved')
    expect(await topicsLike('halved')).toEqual([])
  })

  it.each([
    'topic delete absent',
    'topic alter absent -s retention.ms=1',
    'topic elect-leaders absent',
    'topic trim absent -o end --execute',
    'group delete absent',
    'group delete-offsets absent -t present',
    'queue cancel present absent',
    'queue delete absent',
    'queue delete-dead present absent',
    'queue delete-dead alike --all',
    'queue remove-schedule present absent',
    'txn abort absent',
    'config set topic absent retention.ms=1',
    'user delete absent',
    'broker unregister 99',
    'broker decommission 99',
    'reassign cancel absent',
    'context delete absent',
  ])('fail alike: %s', async (line) => {
    await ok('queue create present')
    await ok('topic create alike alike.delayed dlq.alike --if-not-exists')
    const [dry, real] = [await hw(`${line} --dry-run`), await hw(line)]
    expect(real.code).not.toBe(0)
    expect(real.stderr).not.toContain('--help')
    expect(dry.code).toBe(real.code)
  })
})

describe('a repeated option', () => {
  it.each([
    'quota delete --user a --user b',
    'acl delete --principal a --principal b',
    'topic trim t -p 0 -p 1 -o end',
    'consume t -G a -G b -e',
    'txn abort -t a -t b -p 0 --start-offset 0',
    'queue jobs q --state waiting --state delayed',
    'reassign cancel --file a --file b',
  ])('is refused if it selects: %s', async (line) => {
    const { code, stderr } = await hw(line)
    expect([code, stderr]).toEqual([2, expect.stringContaining('cannot be repeated')])
  })

  it('overrides a setting, and says so', async () => {
    const line = 'topic create twice -p 1 -p 2 -c retention.ms=-1 -c segment.ms=100000'
    expect(await hw(line)).toMatchObject({
      code: 0,
      stderr: 'Option --partitions is repeated: only its last value counts\n',
    })
    expect((await client.metadata(['twice'])).topics[0]?.partitions).toHaveLength(2)
  })
})

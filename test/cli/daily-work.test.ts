/** Settings with units, sizes, misspelt names, and the rule for destructive commands. */
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import {
  alterConfigs,
  alterReassignments,
  configLosses,
  createTopic,
  describeConfigs,
  describeTopics,
  listReassignments,
  trim,
  visibleTopics,
} from '#client/admin'
import type { ConfigTarget } from '#client/admin'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { Child, projectRoot, temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

const HOUR_MS = 3_600_000
const ORDERS = { kind: 'topic', name: 'orders' } as const
const home = temporaryFolder('home')
let kafka: TestCluster
let client: TestClient

beforeAll(async () => {
  kafka = await startTestCluster({ brokers: 4 })
  client = new TestClient(kafka.bootstrap, WAIT_MS)
  await createTopic(client, { name: 'orders', assignments: [[1, 2]] })
  const times = [50, 30, 0].map((hours) => Date.now() - hours * HOUR_MS)
  await kafka
    .topic('orders')
    .seed(times.map((timestampMs) => ({ value: 'x'.repeat(1000), timestampMs })))
})
afterAll(async () => {
  await client.close()
  await kafka.close()
})

function environment(): NodeJS.ProcessEnv {
  return { HIGHWATER_BOOTSTRAP: kafka.bootstrap, XDG_CONFIG_HOME: home, NODE_OPTIONS: undefined }
}

function hw(line: string, stdin = ''): Promise<Finished> {
  return highwater(line.split(' '), { stdin, env: environment() })
}

/**
 * Runs a command on a pseudo-terminal, and types `keys` if it asks. The last line has the exit code.
 * It needs Python, so its tests have the tag `ci`.
 */
async function onTerminal(line: string, keys = 'n\n'): Promise<string> {
  const args = [join(projectRoot, 'test/harness/in-terminal.py'), process.execPath, MAIN]
  const child = new Child('python3', [...args, ...line.split(' ')], {
    cwd: home,
    env: environment(),
  })
  await child.waitForOutput(/\[y\/N\] $|^exit /m, WAIT_MS)
  if (child.stdout.endsWith('[y/N] ')) child.write(keys)
  await child.ended
  return child.stdout.replaceAll('\r', '')
}

async function valueOf(target: ConfigTarget, key: string): Promise<string | null | undefined> {
  return (await describeConfigs(client, target)).find(({ name }) => name === key)?.value
}

describe('settings with units', () => {
  it('reach the cluster as numbers, and are shown with units only to people', async () => {
    await hw('topic create timed -c retention.ms=7d -c retention.bytes=9007199254740.993kB')
    await hw('config set topic timed segment.bytes=1.5GiB')
    await expect
      .poll(() => valueOf({ kind: 'topic', name: 'timed' }, 'segment.bytes'), { timeout: WAIT_MS })
      .toBe('1610612736')
    const { stdout } = await hw('topic describe timed')
    expect(stdout).toContain('  retention.bytes=9007199254740993\n  retention.ms=604800000\n')
  })

  it('are shown with units on a terminal', { tags: 'ci' }, async () => {
    await client.createTopic('shown', { configs: { 'retention.ms': '604800000' } })
    expect(await onTerminal('config describe topic shown')).toMatch(
      /^retention.ms +604800000 \(7d\)/m,
    )
  })

  it('are refused like any bad value if the unit does not fit', async () => {
    const { code, stderr } = await hw('topic alter orders --set retention.bytes=1m')
    expect([code, stderr]).toEqual([1, expect.stringMatching(/a size such as .*INVALID_CONFIG/)])
  })
})

it('topic list counts one copy and all replicas, in words after the first three', async () => {
  const { stdout } = await hw('topic list')
  expect(stdout).toMatch(/^NAME +PARTITIONS +REPLICAS +SIZE +ALL-REPLICAS$/m)
  expect(stdout).toMatch(/^orders +1 +2 +3(\.\d)?KiB +6(\.\d)?KiB$/m)
})

it.concurrent.each(['consume ordres -e', 'topic delete ordres', 'explain durability -t ordres'])(
  '%s names the nearest topic',
  async (line) => {
    const { code, stderr } = await hw(line)
    expect([code, stderr]).toEqual([1, expect.stringContaining("Did you mean topic 'orders'")])
  },
)

it('so does a command that looks for the topic among the offsets of a group', async () => {
  await hw('group reset-offsets billing -t orders --to start --execute')
  const { code, stderr } = await hw('group delete-offsets billing -t ordres')
  expect([code, stderr]).toEqual([2, expect.stringContaining("Did you mean topic 'orders'")])
})

describe('a destructive command', () => {
  const LOSS = /^Would delete topic 'orders': 3 records \(3(\.\d)? KiB\) in 1 partition/

  it('says what would be lost with --dry-run', async () => {
    const { code, stdout } = await hw('topic delete orders --dry-run')
    expect([code, stdout]).toEqual([0, expect.stringMatching(LOSS)])
    expect(await visibleTopics(client)).toContain('orders')
  })

  it.concurrent.each([
    ['Enter', '\n'],
    ['Ctrl-C', '\x03'],
    ['Ctrl-D', '\x04'],
  ])('takes %s for no', { tags: 'ci' }, async (_, keys) => {
    const output = await onTerminal('topic delete orders', keys)
    expect(output).toMatch(LOSS)
    expect(output).toMatch(
      /Delete 1 topic\? \[y\/N\] .*\nhighwater: Nothing was changed\n\nexit 1\n$/,
    )
    expect(await visibleTopics(client)).toContain('orders')
  })

  it('goes on after y, with --yes, and without a terminal', { tags: 'ci' }, async () => {
    for (const name of ['a', 'b', 'c']) await createTopic(client, { name })
    await expect.poll(() => visibleTopics(client), { timeout: WAIT_MS }).toContain('c')
    expect(await onTerminal('topic delete a', 'y\n')).toMatch(/\] y\nDeleted topic 'a'\n\nexit 0/)
    expect(await onTerminal('topic delete b --yes')).toBe("Deleted topic 'b'\n\nexit 0\n")
    expect(await hw('topic delete c', 'n\n')).toMatchObject({ code: 0, stderr: '' })
  })

  it.concurrent.each([
    ['topic alter orders -s retention.ms=1d', "up to 2 of the 3 records of topic 'orders'"],
    ['topic trim orders --before 2 --execute', "up to 2 records in 1 partition of topic 'orders'"],
    ['broker unregister 2 --force', 'with one replica less: '],
    ['broker decommission 4', 'Would cordon broker 4'],
    ['quorum remove-voter 3 -d AAAAAAAAAAAAAAAAAAAAAQ', 'Would take the vote from node 3'],
    ['quorum unregister 9', 'Would unregister controller 9'],
    ['feature downgrade share.version=0', 'turn off queues'],
  ])('%s asks', { tags: 'ci' }, async (line, loss) => {
    const output = await onTerminal(line)
    expect(output).toContain(loss)
    expect(output).toMatch(/Nothing was changed\n\nexit 1\n$/)
  })

  it.concurrent.each([
    ['broker unregister 2 --force', 'UnregisterBroker'],
    ['quorum remove-voter 3 -d AAAAAAAAAAAAAAAAAAAAAQ', 'RemoveRaftVoter'],
    ['quorum unregister 9', 'UnregisterController'],
  ])('%s --dry-run sends no %s', async (line, api) => {
    expect((await hw(`${line} --dry-run`)).stdout).toContain('Nothing was changed')
    expect(kafka.requests({ api })).toEqual([])
  })

  it('does not ask if nothing is lost', { tags: 'ci' }, async () => {
    expect(await onTerminal('topic alter orders -s retention.ms=3d')).toMatch(/^Changed /)
  })

  it('keeps a feature level and a quota in a dry run', { tags: 'ci' }, async () => {
    const quotas = async (): Promise<string> => (await hw('quota list')).stdout
    await hw('quota set --user ann producer_byte_rate=1000')
    await expect.poll(quotas, { timeout: WAIT_MS }).toContain('ann')
    const lines = ['feature downgrade share.version=0', 'quota delete --user ann']
    for (const line of lines) expect(await hw(`${line} --dry-run`)).toMatchObject({ code: 0 })
    expect(await quotas()).toContain('ann')
    expect(await onTerminal('feature downgrade share.version=0')).toContain('turn off queues')
  })

  it('keeps a context in a dry run', async () => {
    await hw('context set old 127.0.0.1:1')
    expect((await hw('context delete old --dry-run')).stdout).toContain("'old' (127.0.0.1:1)")
    expect((await hw('context delete old')).code).toBe(0)
  })
})

describe('what a change of settings loses', () => {
  const ALL = { kind: 'broker', name: '' } as const
  const set = (target: ConfigTarget, name: string, value: string | null): Promise<unknown> =>
    alterConfigs(client, target, [{ name, value }], false)
  const lost = async (target: ConfigTarget, name: string, value: string | null): Promise<string> =>
    (await configLosses(client, target, [{ name, value }])).join('\n')
  const eventually = (...change: Parameters<typeof lost>) =>
    expect.poll(() => lost(...change), { timeout: WAIT_MS })

  it('a lower limit, or another policy', async () => {
    expect(await lost(ORDERS, 'retention.bytes', '1024')).toMatch(/up to 2(\.\d)? KiB of topic/)
    expect(await lost(ORDERS, 'retention.bytes', '1000000')).toBe('')
    expect(await lost(ORDERS, 'retention.ms', '-1')).toBe('')
    expect(await lost(ORDERS, 'cleanup.policy', 'compact')).toContain('Would let compaction')
  })

  it("a brokers' default, unless the topic has its own value", async () => {
    await set(ORDERS, 'retention.ms', null)
    await eventually(ALL, 'log.retention.ms', String(40 * HOUR_MS)).toMatch(/up to 1 of .*'orders'/)
    await set(ORDERS, 'retention.ms', '-1')
    await eventually(ALL, 'log.retention.ms', String(40 * HOUR_MS)).toBe('')
  })

  it('the removal of a value that hides a lower default', async () => {
    await set(ORDERS, 'retention.ms', '-1')
    await eventually(ORDERS, 'retention.ms', null).toBe(
      "Would remove retention.ms=-1 from topic 'orders'",
    )
    await set(ALL, 'log.retention.ms', String(HOUR_MS))
    await eventually(ORDERS, 'retention.ms', null).toMatch(/up to 2 of .* older than 1h$/)
  })

  it('the end of a suspension', async () => {
    await set(ALL, 'retention.suspended', 'true')
    await eventually(ALL, 'retention.suspended', null).toContain('offsets of idle groups')
    await set(ORDERS, 'retention.ms', String(HOUR_MS))
    await eventually(ALL, 'retention.suspended', 'false').toMatch(/up to 2 of .*'orders'/)
  })
})

it('moves, elections and sizes while a node is down', { tags: 'ci' }, async () => {
  const plan = JSON.stringify({ partitions: [{ topic: 'orders', partition: 0, replicas: [1] }] })
  expect((await hw('reassign start - --dry-run', plan)).stdout).toContain('the copy on broker 2')

  // Broker 3 leads, and is the only one in sync when it dies.
  const configs = { 'min.insync.replicas': '1' }
  await createTopic(client, { name: 'risky', assignments: [[3, 2]], configs })
  const risky = () => describeTopics(client, ['risky']).then(([topic]) => topic?.partitions[0])
  kafka.cut(kafka.broker(2), kafka.broker(3))
  await kafka.topic('risky').seed(['only on 3'])
  await expect.poll(risky, { timeout: WAIT_MS }).toMatchObject({ isr: [3] })
  await kafka.broker(3).stop()
  await expect.poll(risky, { timeout: WAIT_MS }).toMatchObject({ leader: -1 })
  await alterReassignments(client, [{ topic: 'orders', partition: 0, replicas: [1, 2, 3] }])

  const [election, cancel, list] = await Promise.all([
    hw('topic elect-leaders --all --unclean --dry-run'),
    hw('reassign cancel --all --dry-run'),
    hw('topic list'),
  ])
  expect(election.stdout).toMatch(/^Would let broker 2 lead risky-0: .* broker 3 may have them$/m)
  expect(cancel.stdout).toContain('Would cancel the move of orders-0')
  expect(list.code).toBe(0)
  expect(list.stdout).toMatch(/^orders +1 +3 +\S+KiB +unknown\nrisky +1 +2 +unknown +unknown$/m)
  expect(await risky()).toMatchObject({ leader: -1 })
  expect(await listReassignments(client)).toHaveLength(1)

  // A leader that is lost after the preview does not hide what the others did.
  const hasty = new TestClient(kafka.broker(1).address, 500)
  onTestFinished(() => hasty.close())
  const cut = { partition: 0, start: 0, end: 1, newStart: 1 }
  const cuts = ['orders', 'risky'].map((topic) => ({ ...cut, topic }))
  await expect
    .poll(() => trim(hasty, cuts), { timeout: WAIT_MS })
    .toMatchObject([{ topic: 'orders' }, { errorCode: errorCodes.LEADER_NOT_AVAILABLE }])
})

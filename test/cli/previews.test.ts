/**
 * A preview makes the checks of its execution.
 *
 * @module-tag ci
 */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { startTeams } from '../harness/teams.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

type Teams = Awaited<ReturnType<typeof startTeams>>
let teams: Teams
const admin: Teams['admin'] = (...args) => teams.admin(...args)
const alice: Teams['alice'] = (...args) => teams.alice(...args)
afterAll(() => teams.stop())

const planFor = (broker: number, logDir = 'any'): string =>
  JSON.stringify({
    partitions: [{ topic: 'plain', partition: 0, replicas: [broker], log_dirs: [logDir] }],
  })

beforeAll(async () => {
  teams = await startTeams({ 'delete.topic.enable': 'false' })
  const look = '--allow User:alice --operation describe --operation describe-configs'
  for (const line of [
    'topic create plain',
    'topic create keyed -c cleanup.policy=compact',
    'topic create both -c cleanup.policy=compact,delete',
    'produce plain -K :',
    'produce keyed -K :',
    'produce both -K :',
    'group reset-offsets g -t plain --to start --execute',
    'queue create mails',
    'user create bob --generate',
    `acl create ${look} --cluster --group *`,
    `acl create ${look} --operation read --topic *`,
  ]) {
    expect(await admin(line, 'k:v\n'), line).toMatchObject({ code: 0 })
  }
  await vi.waitUntil(async () => (await alice('consume plain -e')).code === 0, WAIT_MS)
})

test.for([
  ['keyed', admin, 'POLICY_VIOLATION'],
  ['__consumer_offsets', admin, 'INVALID_TOPIC_EXCEPTION'],
  ['plain', alice, 'TOPIC_AUTHORIZATION_FAILED'],
  ['both', admin, null],
] as const)(
  'the preview of a trim of %s has the result of its execution',
  async ([topic, user, error]) => {
    for (const flags of [
      user === alice ? ' --dry-run' : '',
      ' --execute --dry-run',
      ' --execute',
    ]) {
      const { code, stdout } = await user(`topic trim ${topic} -o end --format json${flags}`)
      expect([code, JSON.parse(stdout).partitions[0].error]).toEqual([error ? 1 : 0, error])
    }
  },
)

test.for(['topic trim plain -o end', 'group reset-offsets g --to end'])(
  'without --execute and --dry-run, a missing permission is only a note: %s',
  async (line) => {
    const [looked, allowed] = [await alice(line), await admin(line)]
    expect(looked).toMatchObject({ code: 0, stdout: allowed.stdout })
    expect(looked.stderr).toContain('this user lacks')
  },
)

test('the preview of a refused trim says why, and does not advise --execute', async () => {
  expect((await admin('topic trim keyed -o end')).stderr).toMatch(
    /is compacted[^]*--execute would fail/,
  )
})

test.for([
  'topic erase plain',
  'topic elect-leaders plain',
  'group delete g',
  'group delete-offsets g -t plain',
  'group reset-offsets g --to end --execute',
  'group import-offsets - -G g',
  'group skip g -t plain:0',
  'queue erase mails',
  'broker unregister 1 --force',
  'quorum unregister 9',
  'reassign start -',
  'reassign cancel plain',
  'user update bob --generate',
  'user delete bob',
  'acl create --allow User:bob --operation read --topic plain',
])('a missing permission fails the dry run as it fails the command: %s', async (line) => {
  const stdin = line.startsWith('reassign') ? planFor(1) : 'plain,0,1\n'
  const [dry, real] = [await alice(`${line} --dry-run`, stdin), await alice(line, stdin)]
  expect(real.stdout + real.stderr).toMatch(/AUTHORIZATION_FAILED|lacks/)
  expect(dry).toMatchObject({ code: real.code, stderr: expect.stringContaining('this user lacks') })
  expect(dry.stdout).not.toBe('')
  expect((await admin(`${line} --dry-run`, stdin)).stderr).not.toContain('lacks')
})

test.for([
  ['topic delete plain', '', 'TOPIC_DELETION_DISABLED'],
  ['reassign start -', planFor(7), 'broker 7'],
  ['reassign start -', planFor(1, '/absent'), 'LOG_DIR_NOT_FOUND'],
  ['quorum remove-voter 1', '', 'Cannot remove voter 1'],
  ['quorum remove-voter 5 -d AAAAAAAAAAAAAAAAAAAAAQ', '', 'Cannot remove voter 5'],
] as const)('the dry run foresees a refusal: %s', async ([line, stdin, reason]) => {
  for (const flag of ['--dry-run', '--yes'])
    expect(await admin(`${line} ${flag}`, stdin)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(reason),
    })
})

test('a preview names the members and the owner that stand in the way, and passes', async () => {
  const owned = await admin('group reset-offsets mails -t mails --to end')
  expect(owned).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/would be refused.*--force/),
  })
  await admin('topic create awaited')
  const member = admin('consume awaited -G busy -c 1')
  await expect
    .poll(() => admin('group reset-offsets busy -t awaited --to end'), { timeout: WAIT_MS })
    .toMatchObject({ code: 0, stderr: expect.stringContaining('stop them first') })
  await expect.poll(async () => (await admin('group describe busy')).stdout).toContain('Stable')
  await admin('produce awaited', 'a\n')
  await member
})

test('the dry run of a deletion passes for a user who has only DELETE on the cluster', async () => {
  const own = await startTeams()
  onTestFinished(() => own.stop())
  for (const line of [
    'topic create seen',
    'topic create hidden',
    'acl create --allow User:alice --operation delete --cluster',
    'acl create --allow User:alice --operation describe --topic seen',
  ])
    expect(await own.admin(line), line).toMatchObject({ code: 0 })
  await vi.waitUntil(async () => (await own.alice('topic list')).stdout.includes('seen'), WAIT_MS)
  for (const topic of ['seen', 'hidden']) {
    expect(await own.alice(`topic delete ${topic} --dry-run`)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`Would delete topic '${topic}'`),
      stderr: expect.stringContaining('DELETE on the cluster'),
    })
    expect(await own.alice(`topic delete ${topic}`)).toMatchObject({ code: 0 })
  }
})

/**
 * Applies every command and console action that changes a topic or a group to each part of a log and
 * of a queue. A new command or action must be added to one of the tables.
 */
import { Command } from 'commander'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeFetchJson, nodeIo } from '#foundation/io'
import type { Changes, JobList } from '#operations/console/contract'
import { commands } from '#app/cli/commands'
import { leavesOf, pathOf } from '../../src/app/cli/commands/commands.fixture.ts'
import { Cluster } from '../../src/operations/console/core/cluster.ts'
import { bind } from '../../src/operations/console/core/endpoint.ts'
import { changes, messageCalls, questions } from '../../src/operations/console/worker/routes.ts'
import { callHere } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { expectOwnersIntact, fillOwners, openMails } from './owners.fixture.ts'

const STATE = ['mails.queue-state', 'mails.queue-state.meta']
const LOGS = ['shop', 'shop.meta', ...STATE]
const GROUPS = ['mails', 'mails.delayed']
const JOBS = [...GROUPS, 'dlq.mails']
const HISTORY = 'mails.queue-state.history'
const NEEDED = [...LOGS, ...JOBS]
const TOPICS = [...NEEDED, HISTORY]

/** Each part takes the place of `@`. Those in neither list must fail, for another reason. */
interface Attempt {
  /** Default: all topics. */
  readonly on?: readonly string[]
  /** For the owner's sake. */
  readonly refused?: readonly string[]
  readonly done?: readonly string[]
  readonly stdin?: string
}

const allBut = (...parts: string[]): string[] => TOPICS.filter((it) => !parts.includes(it))
const refusedFor = (refused: string[]): Attempt => ({ refused, done: allBut(...refused) })
const HARMLESS = refusedFor([])
const ON_GROUPS = { on: GROUPS, refused: GROUPS }
const ON_WORKERS = { on: GROUPS, refused: ['mails'], done: ['mails.delayed'] }
const OF_QUEUE = { done: ['mails'] }
/** Dead letters may be trimmed, which has a test of its own. */
const TRIM = { ...refusedFor(NEEDED), on: allBut('dlq.mails') }
const PRODUCE = refusedFor([...LOGS, HISTORY])

/** In the order in which they run. */
const COMMANDS: Readonly<Record<string, Attempt>> = {
  'topic create @': {},
  'topic trim @ -o end --execute': TRIM,
  'topic trim @ -o end': HARMLESS,
  'produce @ -p 0': { ...PRODUCE, stdin: '"extra"' },
  'topic add-partitions @ --by 1': refusedFor(LOGS),
  'topic add-partitions @ --by 1 --force': HARMLESS,
  'topic alter @ -s retention.ms=1h': refusedFor(NEEDED),
  'topic alter @ -s retention.ms=-1 -s segment.bytes=32MiB': HARMLESS,
  'config set topic @ retention.bytes=1TiB --force': HARMLESS,
  'config set topic @ retention.bytes=-1': HARMLESS,
  'config set topic @ cleanup.policy=compact': refusedFor(NEEDED),
  'config set topic @ flush.before.ack=false': refusedFor(NEEDED),
  'config set topic @ max.message.bytes=500000': refusedFor(
    LOGS.filter((it) => it.endsWith('meta')),
  ),
  'config delete topic @ retention.ms': refusedFor(NEEDED),
  'config set group @ share.auto.offset.reset=latest': ON_WORKERS,
  'config set group @ share.delivery.count.limit=2': ON_WORKERS,
  'config set group @ share.delivery.count.limit=7': { on: GROUPS, done: GROUPS },
  'config delete group @ share.isolation.level': ON_WORKERS,
  'topic elect-leaders @': HARMLESS,
  'reassign start -': {
    ...HARMLESS,
    stdin: '{"version":1,"partitions":[{"topic":"@","partition":0,"replicas":[1]}]}',
  },
  'consume @ -G @ -e': ON_GROUPS,
  'group delete @': ON_GROUPS,
  'group delete-offsets @ -t @': ON_GROUPS,
  'group import-offsets - -G @': { ...ON_GROUPS, stdin: '@,0,0' },
  'group reset-offsets @ -t @ -o end --execute': ON_GROUPS,
  'group skip @ -t @:0': ON_GROUPS,
  'backup restore --from BACKUP --topic @': {},
  'log move FOLDER --from @': { on: allBut('shop'), refused: STATE },
  'queue create @': OF_QUEUE,
  'queue pause @': OF_QUEUE,
  'queue resume @': OF_QUEUE,
  'queue schedule @ more --every 1d --value "extra"': OF_QUEUE,
  'queue run-schedule @ more': OF_QUEUE,
  'queue remove-schedule @ more': OF_QUEUE,
  'queue run-now @ absent': {},
  'queue cancel @ first': OF_QUEUE,
  'topic erase @': HARMLESS,
  'config set topic @ cleanup.policy=delete': { on: [HISTORY], done: [HISTORY] },
  'queue erase @ --force': OF_QUEUE,
  'queue retry @ --all': OF_QUEUE,
  'queue delete-dead @ --all': OF_QUEUE,
  'log remove-reader @ none': { refused: allBut('shop') },
  'log trim @ --force': { refused: allBut('shop'), done: ['shop'] },
  'store discard @ none 0': { refused: allBut('shop') },
  'store seek @ none --to start': { refused: allBut('shop') },
  'log delete @': { on: allBut('shop'), refused: TOPICS },
  'queue delete @': { on: allBut('mails') },
  'topic delete @': refusedFor(NEEDED),
}

/**
 * These change no topic's records, partitions or settings, and no group. Some move whole replicas.
 * `kafka-script` behaves as Kafka's scripts do, which leave the owners to the broker.
 */
const OTHER_COMMANDS = {
  '': 'doctor dump format kafka-script secure start test-cluster',
  topic: 'describe list',
  group: 'describe export-offsets list',
  queue: 'dead job jobs list schedules',
  log: 'describe list strays verify',
  store: 'export get list',
  schema: 'check config copy delete get list register',
  txn: 'abort describe hanging list',
  config: 'describe',
  quota: 'delete list set',
  user: 'create delete list update',
  acl: 'create delete list',
  cluster: 'events exposure flush grow health id info',
  broker: 'cordon decommission describe list uncordon unregister',
  quorum: 'add-voter describe remove-voter unregister',
  reassign: 'cancel plan status throttle',
  feature: 'downgrade list upgrade',
  backup: 'list status verify',
  explain: 'durability',
  context: 'delete list set use',
}

/** Each query also names the part as its topic, group and queue. Null: it takes none of these. */
const ACTIONS: Readonly<Record<keyof Changes, (Attempt & { query?: object }) | null>> = {
  createTopic: {},
  addPartitions: { ...refusedFor(LOGS), query: { partitions: 21 } },
  purge: TRIM,
  configure: { ...refusedFor(NEEDED), query: { key: 'retention.bytes', value: '1B' } },
  produce: { ...PRODUCE, query: { acks: 'all', key: null, value: btoa('"extra"'), headers: [] } },
  flush: HARMLESS,
  moveOffsets: ON_GROUPS,
  skipRecord: ON_GROUPS,
  deleteGroup: ON_GROUPS,
  pauseQueue: OF_QUEUE,
  resumeQueue: OF_QUEUE,
  runSchedule: { ...OF_QUEUE, query: { name: 'spare' } },
  removeSchedule: { ...OF_QUEUE, query: { name: 'spare' } },
  cancelJob: { ...OF_QUEUE, query: { id: 'second' } },
  runJob: { query: { id: 'absent' } },
  cancelAllJobs: { on: allBut('mails') },
  retryLetters: { ...OF_QUEUE, query: { id: null, ends: [0] } },
  deleteLetters: { ...OF_QUEUE, query: { id: null, ends: [0] } },
  deleteQueue: { on: allBut('mails') },
  deleteTopic: refusedFor(NEEDED),
  walk: null,
  createUser: null,
  grant: null,
  setPassword: null,
  deleteUser: null,
  addAcls: null,
  removeAcls: null,
  setQuota: null,
  removeQuota: null,
  abortTransaction: null,
  abortHanging: null,
}

async function allCommands(): Promise<string[]> {
  const program = new Command('highwater').enablePositionalOptions()
  for (const command of commands) (await command.load()).register(program)
  return leavesOf(program).map((it) => pathOf(it).replace('highwater ', ''))
}

test('each command and console action is tried on logs and queues, or known to leave them alone', async () => {
  const isTried = (path: string) => Object.keys(COMMANDS).some((it) => it.startsWith(`${path} `))
  const others = Object.entries(OTHER_COMMANDS).flatMap(([parent, names]) =>
    names.split(' ').map((name) => `${parent} ${name}`.trim()),
  )
  expect((await allCommands()).filter((it) => !isTried(it)).sort()).toEqual(others.sort())
  expect(Object.keys(changes).sort()).toEqual(Object.keys(ACTIONS).sort())
})

async function startScene() {
  const backup = temporaryFolder('backup')
  const node = await startInProcess({
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'http.listener': '127.0.0.1:0',
    'backup.url': `file://${backup}`,
    'backup.interval.ms': '1000',
    'offsets.topic.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
  })
  onTestFinished(() => node.stop())
  const [host, port] = ['127.0.0.1', node.port('PLAINTEXT')]
  const brokers = `${host}:${port}`
  await fillOwners(brokers)
  const hw = (line: string, stdin = '') => {
    const words = line
      .split(' ')
      .map((it) => (it === 'BACKUP' ? backup : it === 'FOLDER' ? temporaryFolder('log') : it))
    return callHere([...words, '-b', brokers], { stdin })
  }
  const ok = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await hw(line)
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }
  const cluster = new Cluster(
    { ...nodeIo(), fetchJson: nodeFetchJson },
    {
      session: {
        nodeId: 1,
        noChanges: null,
        noMessages: null,
        hasRegistry: false,
        startAgain: null,
      },
      kafka: [{ host, port }],
      http: { host, port: Number(new URL(node.httpUrl ?? '').port) },
      registryUrl: null,
      user: null,
    },
  )
  onTestFinished(() => cluster.close())
  const { signal } = new AbortController()
  const call = (name: string, query: object) =>
    cluster.withClient((client) =>
      bind({ ...questions, ...messageCalls, ...changes }, name, query)({ cluster, client, signal }),
    )
  return { brokers, hw, ok, call }
}

test('no command or console action breaks a log or a queue', { tags: 'ci' }, async () => {
  const { brokers, hw, ok, call } = await startScene()
  const paths = await allCommands()
  const judge = (what: string, part: string, { refused, done }: Attempt, error: string | null) => {
    const owner = part.startsWith('shop') ? "replicated log 'shop'" : "job queue 'mails'"
    const found =
      error === null ? 'done' : error.includes(`belongs to ${owner}`) ? 'refused' : 'failed'
    const wanted = refused?.includes(part) ? 'refused' : done?.includes(part) ? 'done' : 'failed'
    expect.soft(found, `${what} on ${part}: ${error}`).toBe(wanted)
    for (const [, advice = ''] of found === 'refused'
      ? (error ?? '').matchAll(/'highwater (.*?)'/g)
      : [])
      expect
        .soft(
          paths.some((it) => advice.startsWith(`${it} `)),
          advice,
        )
        .toBe(true)
  }
  const mails = await openMails(brokers)
  for (const id of ['first', 'second']) await mails.add('cancelled', { id })
  await mails.schedule('spare', { cron: '0 3 29 2 *' }, 'extra')
  await mails.close()
  // The page names a job by its row's id and token.
  const waiting = await call('jobs', {
    queue: 'mails',
    state: 'waiting',
    search: 'second',
    limit: 9,
  })
  const token = (waiting as JobList).rows.find(({ id }) => id === 'second')?.token

  for (const [name, attempt] of Object.entries(ACTIONS)) {
    if (attempt === null) continue
    for (const topic of attempt.on ?? TOPICS) {
      const place = { topic, partition: 0, offset: 0, current: null }
      const needsPlan = name === 'purge' || name === 'deleteTopic'
      const plan = needsPlan
        ? await call('planPurge', { topic, partition: null, before: { kind: 'end' } })
        : {}
      const names = { ...place, topics: [topic], group: topic, queue: topic, moves: [place], token }
      const answer = call(name, { ...names, ...(plan as object), ...attempt.query })
      judge(name, topic, attempt, await answer.then(() => null, String))
    }
  }
  // This brings the deleted history back.
  await (await openMails(brokers)).close()
  for (const [line, attempt] of Object.entries(COMMANDS)) {
    for (const part of attempt.on ?? TOPICS) {
      const { code, stderr } = await hw(
        line.replaceAll('@', part),
        attempt.stdin?.replaceAll('@', part),
      )
      judge(line, part, attempt, code === 0 ? null : stderr)
    }
  }
  await expectOwnersIntact(brokers)

  await call('configure', { topics: ['shop'], key: 'retention.ms', value: '9d', force: true })
  await call('cancelAllJobs', { queue: 'mails' })
  await call('deleteGroup', { group: 'mails.delayed', force: true })
  await ok('topic delete dlq.mails --force')
  await ok('queue delete mails')
  await ok('topic delete shop shop.meta')
  expect(await ok('topic list')).not.toMatch(/shop|mails/)
})

test(
  'one command restores a deleted log and queue, also after a program has created it again',
  { tags: 'ci' },
  async () => {
    const { brokers, hw, ok } = await startScene()
    const restore = 'backup restore --from BACKUP --log shop --queue mails'
    // The second point that has a new topic was begun after all that came before.
    for (const topic of ['one', 'two']) {
      await ok(`topic create ${topic}`)
      const trial = `backup restore --from BACKUP --topic ${topic} --as copy --dry-run`
      await vi.waitFor(() => ok(trial), { timeout: WAIT_MS, interval: 300 })
    }
    const groups = async () => [
      await ok('group export-offsets mails'),
      await ok('group export-offsets mails.delayed'),
      await ok('config describe group mails'),
    ]
    const before = await groups()
    expect(before).not.toContain('')
    expect((await hw(restore)).stderr).toContain("replicated log 'shop': it exists")
    await ok('queue delete mails')
    await ok('log delete shop')
    await ok('queue create mails')
    const { stderr } = await hw(restore)
    const [, removal = '', point] =
      /created it again.*'highwater (.*)'.*(--point \S+)/.exec(stderr) ?? []
    await ok(removal)
    await ok(`${restore} ${point} --dry-run`)
    expect(await ok('group list')).not.toContain('mails')
    const { topics, warnings } = JSON.parse(await ok(`${restore} ${point} --format json`)) as {
      topics: Array<{ topic: string }>
      warnings: string[]
    }
    expect([topics.map((it) => it.topic).sort(), warnings]).toEqual([TOPICS.toSorted(), []])
    expect(await groups()).toEqual(before)
    await expectOwnersIntact(brokers)
  },
)

test('dead letters can be trimmed, and their queue goes on', { tags: 'ci' }, async () => {
  const { brokers, ok } = await startScene()
  await ok('topic trim dlq.mails -o end --execute')
  const mails = await openMails(brokers)
  await mails.retryDeadLetters()
  expect(await mails.counts()).toMatchObject({ dead: 0, waiting: 1 })
})

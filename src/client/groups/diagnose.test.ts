import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import type { GroupDescription, GroupMember } from '../admin/group-description.ts'
import { compareWithLog } from '../admin/lag.ts'
import { JOB_QUEUE_CLIENT_ID } from '../job-queue-names.ts'
import type { Holder } from '../transactions/holders.ts'
import { COMMIT_INTERVAL_MS, diagnose } from './diagnose.ts'
import type { Diagnosis } from './diagnose.ts'
import type { Backlog } from './observe.ts'
import { see, seeAgain } from './watch.ts'
import type { Watch } from './watch.ts'

function member(clientId: string, epoch: number | null = null): GroupMember {
  const names = { memberId: `${clientId}-1`, instanceId: null, clientId, host: '/h' }
  return { ...names, partitions: [], epoch, target: null, topics: [], regex: null, isClassic: true }
}

const GROUP: GroupDescription = {
  group: 'g',
  kind: 'classic',
  state: 'Stable',
  assignor: '',
  protocolType: 'consumer',
  groupEpoch: null,
  assignmentEpoch: null,
  members: [member('ann')],
  waits: [],
  isServed: true,
}
const EMPTY = { state: 'Empty', members: [] }

interface Scene {
  /** The partitions of topic `t`. */
  readonly logs: ReadonlyArray<[committed: number, end: number, more?: Partial<Backlog>]>
  readonly group?: Partial<GroupDescription>
  readonly holders?: readonly Holder[]
  readonly clientId?: null
  /** The leader of this partition does not answer. */
  readonly silent?: number
  /** The group has committed nothing, so the first number of a log is its start. */
  readonly isNew?: true
}

/** Looks once a second. */
function watchFor(seconds: number, sceneAt: (second: number) => Scene): Watch {
  let watch: Watch | null = null
  for (let second = 0; second <= seconds; second++) {
    const { logs, group, holders = [], clientId = 'ann', silent, isNew } = sceneAt(second)
    const places = logs.map(([position, end, more], partition) => {
      const plain = { stableEnd: end, hasRecords: null, isPending: false }
      return { topic: 't', partition, position, end, ...plain, ...more }
    })
    const described = { ...GROUP, ...group }
    // The first member has all partitions.
    const members = described.members.map((it, index) =>
      index === 0 && clientId !== null ? { ...it, partitions: places } : it,
    )
    watch = see(watch, {
      atMs: second * 1_000,
      wallMs: 100_000 + second * 1_000,
      group: { ...described, members },
      partitions: places.map((it) => ({
        ...it,
        ...compareWithLog(
          isNew ? null : it.position,
          it.partition === silent ? null : { start: 0, end: it.end },
        ),
        clientId,
        host: '/h',
      })),
      backlogs: places.filter(({ position, end }) => position < end),
      holders,
      oldest: null,
    })
  }
  return present(watch, 'a look')
}

const after = (...args: Parameters<typeof watchFor>): Diagnosis =>
  diagnose(watchFor(...args), COMMIT_INTERVAL_MS)

const causesOf = ({ findings }: Diagnosis): string[] => findings.map(({ cause }) => cause)
/** What a consumer has committed that reads so many records a second, and commits every five. */
const committed = (second: number, rate: number): number => rate * (second - (second % 5))

test('one look tells that there are no members, but not what stands still', () => {
  const empty = after(0, () => ({ logs: [[0, 1_200]], group: EMPTY }))
  expect(empty).toMatchObject({
    sentence: 'Group g is 1,200 records behind: it has no members.',
    needsLongerLook: false,
  })
  expect(after(14, () => ({ logs: [[0, 1]] }))).toMatchObject({
    findings: [],
    needsLongerLook: true,
  })
  expect(after(0, () => ({ logs: [[1, 1]], group: EMPTY }))).toMatchObject({
    findings: [],
    needsLongerLook: false,
  })
})

test('consumers that commit without joining are not missing', () => {
  expect(causesOf(after(20, (s) => ({ logs: [[committed(s, 10), 999]], group: EMPTY })))).toEqual([
    'catching-up',
  ])
})

test('one partition stands still while another moves', () => {
  const found = after(15, (s) => ({
    logs: [
      [committed(s, 10), 10 * s],
      [7, 9],
    ],
  }))
  expect(found.sentence).toContain(
    't-1 has stood still at offset 7 for 15 s or more, while the group moves on',
  )
  expect(found.findings[0]?.commands).toEqual([expect.stringContaining('consume t -p 1 -o 7')])
  expect(
    causesOf(
      after(15, () => ({
        logs: [
          [0, 5],
          [7, 9],
        ],
      })),
    ),
  ).toEqual(['no-commits'])
})

test.for<[string, (second: number) => Scene]>([
  ['has only just got a record', (s) => ({ logs: [[7, s < 18 ? 7 : 8]] })],
  ['has only just got a member', (s) => ({ logs: [[7, 9]], group: s < 18 ? EMPTY : {} })],
])('a partition that %s does not stand still', ([, sceneAt]) => {
  expect(after(20, sceneAt)).toMatchObject({ findings: [], isProblem: false })
})

test.for([0, 1, 2, 3, 4])('commits do not make a group look slow, from second %i on', (phase) => {
  const at = (rate: number) =>
    after(15, (s) => ({ logs: [[committed(s + phase, rate), 5_000 + 100 * (s + phase)]] }))
  expect(causesOf(at(100))).toEqual(['steady'])
  expect(causesOf(at(200))).toEqual(['catching-up'])
  expect(at(40)).toMatchObject({
    isProblem: true,
    findings: [{ cause: 'too-slow', rates: { in: 100, out: 40 } }],
  })
})

test.for([{}, EMPTY])('a group with only a marker left has read all: %o', (group) => {
  const marker: Scene['logs'][number] = [7, 8, { hasRecords: false }]
  for (const seconds of [0, 20]) {
    expect(after(seconds, () => ({ logs: [marker], group }))).toMatchObject({
      sentence:
        'Group g has read all committed records: its lag of 1 counts only transaction markers or aborted records.',
      isProblem: false,
      needsLongerLook: false,
    })
  }
  const partly = after(0, () => ({ logs: [marker, [0, 0]], group, silent: 1 }))
  expect(partly.sentence).toBe('Group g is at least 1 record behind.')
  const mixed = after(20, () => ({ logs: [marker, [7, 9]], group }))
  expect(mixed.sentence).toMatch(/is 3 records behind: (t-1 has stood still|it has no members)/)
})

test('a queue is offered no skip, and more consumers than it has partitions', () => {
  const group = { kind: 'share' } as const
  const still = after(15, () => ({ logs: [[7, 9]], group }))
  expect(still.sentence).toContain('Queue g has a backlog of 2 records: t-0 has stood still')
  expect(still.findings[0]?.commands).toEqual([expect.stringContaining('highwater consume t')])
  const slow = after(15, (s) => ({ logs: [[10 * s, 100 + 50 * s]], group }))
  expect(slow.findings[0]?.advice).toContain('more of them than partitions')
})

test("a job queue's long job is named, but is no problem", () => {
  const group = { kind: 'share', members: [member(JOB_QUEUE_CLIENT_ID)] } as const
  const long = after(15, () => ({ logs: [[7, 9]], group }))
  expect([causesOf(long), long.isProblem]).toEqual([['long-jobs'], false])
  expect(long.sentence).toContain('the oldest job of t-0 has been unfinished')
  const moving = after(15, (s) => ({ logs: [[10 * s, 10 * s + 5]], group }))
  expect(causesOf(moving)).not.toContain('long-jobs')
})

test('a consumer that fails on a record and joins again is never called slow', () => {
  // As kafkajs does: it tries for 12 s, leaves, and waits. Each time it gets through the other partition.
  const sceneAt = (second: number): Scene => {
    const phase = second % 30
    const away = phase < 27 ? EMPTY : { state: 'PreparingRebalance' }
    const done = phase < 12 ? second : second - phase + 11
    return {
      logs: [
        [done, second],
        [4, 100 + second],
      ],
      group: phase < 12 ? {} : away,
    }
  }
  for (let start = 0; start < 30; start++) {
    const at = (seconds: number) => causesOf(after(seconds, (s) => sceneAt(start + s)))
    for (const seconds of [15, 25, 35])
      expect(at(seconds).join()).not.toMatch(/slow|steady|catching/)
    const [first] = after(60, (s) => sceneAt(start + s)).findings
    expect(first).toMatchObject({ cause: 'standstill', place: { partition: 1, offset: 4 } })
    expect(first?.commands?.[1]).toBe('highwater group skip g --topic=t:1 --offset 4')
  }
})

test('so is one that fails on its very first record', () => {
  const found = after(60, (s) => ({ logs: [[3, 9]], isNew: true, group: s % 22 < 10 ? {} : EMPTY }))
  expect(found.sentence).toContain(
    'never committed in t-0, which begins at offset 3, and the members',
  )
  expect(found.findings[0]?.commands?.[1]).toBe('highwater group skip g --topic=t:0 --offset 3')
  expect(after(0, () => ({ logs: [], group: EMPTY })).sentence).toContain('no committed offset')
})

/** What each client has committed in two partitions after so many records, at 20 a second. */
const HEALTHY: Record<string, (second: number) => [number, number]> = {
  'kafkajs, a whole fetch at a time': (s) => [s < 100 ? 0 : 2_000, s < 200 ? 0 : 2_000],
  'franz-go, when it polls again': (s) => (s < 200 ? [0, 0] : [2_000, 2_000]),
  '@platformatic/kafka, before it processes': (s) => (s < 100 ? [1_000, 1_000] : [2_000, 2_000]),
  'Java, after 500 records': (s) => inTurn(20 * (s - (s % 25))),
  'librdkafka, every 5 s': (s) => inTurn(committed(s, 20)),
}

function inTurn(count: number): [number, number] {
  return [Math.min(count, 2_000), Math.max(count - 2_000, 0)]
}

test.for(Object.entries(HEALTHY))('a healthy consumer is no problem: %s', ([, offsetsAt]) => {
  for (let start = 0; start < 130; start += 7) {
    for (const seconds of [15, 60]) {
      const found = after(seconds, (s) => ({
        logs: offsetsAt(start + s).map((offset) => [offset, 5_000 + 5 * (start + s)]),
      }))
      expect(found.isProblem).toBe(false)
      expect(found.findings).not.toEqual([])
      expect(JSON.stringify(found)).not.toMatch(/skip|stood still/)
      // A rate is the true one, or is left out.
      for (const { rates } of found.findings) expect(rates?.out ?? 20).toBe(20)
    }
  }
})

test('so is one that starts at the end, and one that a deployment passes from member to member', () => {
  const idle = after(60, () => ({ logs: [[0, 9]], isNew: true }))
  expect(idle).toMatchObject({ isProblem: false, findings: [{ cause: 'no-offset' }] })
  const members = ['a', 'b', 'c', 'new'].map((name) => member(name))
  const deployed = after(60, (s) => ({
    logs: [[0, 5_000]],
    group: { members: members.slice(Math.min(Math.floor(s / 10), 2)) },
  }))
  expect(causesOf(deployed)).toEqual(['rare-commits'])
})

test('a consumer that has had a second for each waiting record stands still', () => {
  const at = (seconds: number) => causesOf(after(seconds, (s) => ({ logs: [[0, 100 + s]] })))
  expect([at(99), at(100)]).toEqual([['rare-commits'], ['standstill']])
})

test('a standstill outlasts a time without looks, and a rebalance does not', () => {
  const later = (before: Scene, now: Scene): Diagnosis => {
    const look = watchFor(90, () => now).last
    return diagnose(
      seeAgain(
        watchFor(15, () => before),
        look,
      ),
      COMMIT_INTERVAL_MS,
    )
  }
  const stuck: Scene = { logs: [[7, 9]] }
  expect(causesOf(later(stuck, stuck))).toEqual(['standstill'])
  expect(causesOf(later(stuck, { ...stuck, group: EMPTY }))).toEqual(['no-members'])
  expect(causesOf(later(stuck, { logs: [[8, 9]] }))).toEqual([])
  const rebalancing = { ...stuck, group: { state: 'PreparingRebalance' } }
  expect(later(rebalancing, rebalancing).isProblem).toBe(false)
})

test('rates do not span a reset', () => {
  const found = after(20, (s) => ({ logs: [[s < 18 ? 10 * s : s, 1_000]] }))
  expect(found).toMatchObject({ findings: [], needsLongerLook: true })
})

test('a rebalance counts once it lasts, and names who keeps a partition', () => {
  const waits = [{ topic: 't', partition: 0, memberId: 'bob-1', heldBy: 'ann-1' }]
  const members = [member('ann', 1), member('bob', 2)]
  const group = {
    kind: 'consumer',
    state: 'Reconciling',
    assignmentEpoch: 2,
    members,
    waits,
  } as const
  expect(after(3, () => ({ logs: [[0, 5]], group })).isProblem).toBe(false)
  const lasting = after(15, () => ({ logs: [[0, 5]], group }))
  expect(causesOf(lasting)).toEqual(['rebalance'])
  expect(lasting.sentence).toContain(
    'has not ended in 15 s, and waits for ann on /h to give up t-0',
  )
  const classic = after(15, () => ({ logs: [[0, 5]], group: { state: 'PreparingRebalance' } }))
  expect(classic.findings).toMatchObject([
    { advice: expect.stringContaining('does not tell') as unknown },
  ])
})

test('members that come and go, and partitions that nobody has', () => {
  const crashing = after(8, (s) => ({ logs: [[0, 5]], group: { members: [member(`m${s >> 1}`)] } }))
  expect(crashing.findings[1]?.reason).toContain('its members have changed 4 times')
  const left = after(15, () => ({ logs: [[0, 5]], clientId: null }))
  expect(left.findings[0]?.commands).toEqual(['highwater group delete-offsets g --topic=t'])
})

const HOLDER: Holder = {
  topic: 't',
  partition: 0,
  startOffset: 4,
  producerId: 9,
  transactionalId: "-it's",
  sinceMs: 100_000,
  timeoutMs: 60_000,
  isHanging: false,
}
const held = (holder: Partial<Holder>) => (): Scene => ({
  logs: [[4, 6, { stableEnd: 4, hasRecords: false }]],
  holders: [{ ...HOLDER, ...holder }],
})

test('an open transaction counts once it lasts, and an old or hanging one at once', () => {
  expect(after(0, held({}))).toMatchObject({ isProblem: false, needsLongerLook: true })
  expect(after(0, held({ sinceMs: 1 })).isProblem).toBe(true)
  const lasting = after(15, held({ sinceMs: null }))
  expect(causesOf(lasting)).toEqual(['open-transaction'])
  expect(lasting.findings[0]?.commands).toEqual([String.raw`highwater txn abort -- '-it'\''s'`])
  expect(after(0, held({ isHanging: true, transactionalId: null })).sentence).toContain(
    'a hanging transaction of producer 9 holds read_committed consumers in t-0 at offset 4',
  )
  const unnamed = after(15, held({ isHanging: null, transactionalId: null }))
  expect(unnamed.sentence).toContain('an open transaction of producer 9')
  expect(unnamed.findings[0]?.commands).toBeUndefined()
})

test('one short transaction after the other is no problem', () => {
  const busy = after(30, (s) => ({
    logs: [[s, s + 1, { stableEnd: s, hasRecords: false, isPending: true }]],
  }))
  expect(busy).toMatchObject({ isProblem: false, needsLongerLook: false })
})

test('pending offsets are laid to a transaction only if no other could have them', () => {
  const store = { ...HOLDER, topic: '__consumer_offsets', transactionalId: 'a' }
  const pending = (...holders: Holder[]) =>
    after(15, () => ({ logs: [[0, 5, { isPending: true }]], holders }))
  expect(pending(store).sentence).toContain("in t-0 are pending in an open transaction of 'a'")
  expect(pending(store, { ...store, transactionalId: 'b' }).sentence).toMatch(
    /an open transaction\.$/,
  )
})

/** Each member has its topics, and is assigned partition 0 of some. No topic has a record. */
function withSubscriptions(
  seconds: number,
  members: ReadonlyArray<[topics: string, assigned: string]>,
  group: Partial<GroupDescription> = {},
): Diagnosis {
  const firstOf = (topics: string) => Array.from(topics, (topic) => ({ topic, partition: 0 }))
  const { last } = watchFor(0, () => ({ logs: [] }))
  const look = {
    ...last,
    group: {
      ...GROUP,
      members: members.map(([topics, assigned], index) => {
        return { ...member(`m${index}`), topics: topics.split(''), partitions: firstOf(assigned) }
      }),
      ...group,
    },
    partitions: firstOf('abc').map((it) => {
      return { ...it, ...compareWithLog(0, { start: 0, end: 0 }), clientId: null, host: null }
    }),
  }
  return diagnose(see(see(null, look), { ...look, atMs: seconds * 1_000 }), COMMIT_INTERVAL_MS)
}

test('partitions that different subscriptions leave unread are named, also without a lag', () => {
  const members: Array<[string, string]> = [
    ['a', 'a'],
    ['b', ''],
    ['c', ''],
  ]
  expect(withSubscriptions(15, members)).toMatchObject({
    isProblem: true,
    sentence: expect.stringContaining('subscribe to different topics, and none reads b-0, c-0.'),
  })
  expect(withSubscriptions(0, members)).toMatchObject({
    isProblem: false,
    findings: [{ cause: 'different-subscriptions', isSettled: false }],
  })
  // kafkajs gives its leader's topics to all members, and each drops what it has not subscribed to.
  const misplaced = withSubscriptions(15, [
    ['a', ''],
    ['b', 'a'],
  ])
  expect(misplaced.sentence).toContain('none reads a-0, b-0.')
})

test.for<[string, Array<[string, string]>, Partial<GroupDescription>?]>([
  [
    'each member has its own topic',
    [
      ['a', 'a'],
      ['b', 'b'],
    ],
  ],
  [
    'a member is spare',
    [
      ['ab', 'ab'],
      ['a', ''],
    ],
  ],
  [
    'the topic does not exist',
    [
      ['a', 'a'],
      ['x', ''],
    ],
  ],
  [
    'nobody subscribes to the topic any more',
    [
      ['a', 'a'],
      ['c', 'c'],
    ],
  ],
  [
    'all have the same topics',
    [
      ['ab', 'a'],
      ['ba', ''],
    ],
  ],
  [
    'the group rebalances',
    [
      ['a', 'a'],
      ['b', ''],
    ],
    { state: 'CompletingRebalance' },
  ],
  [
    'the broker assigns',
    [
      ['a', 'a'],
      ['b', ''],
    ],
    { kind: 'consumer' },
  ],
])('subscriptions are not blamed if %s', ([, members, group]) => {
  expect(causesOf(withSubscriptions(15, members, group))).not.toContain('different-subscriptions')
})

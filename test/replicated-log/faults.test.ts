/** What the replicated log promises through lost answers, failovers and partitions. */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import { NodeConnection } from '#kafka/rpc'
import { ProducerStateManager } from '../../src/storage/log/producers/producers.ts'
import { actAsApacheKafka, codeOf, failureOf, LogWorld, valuesOf } from './log-world.fixture.ts'

const ci = { tags: 'ci' }

afterEach(() => void vi.restoreAllMocks())

/** The leader gets what `commit` sends, and its answer is lost. `meanwhile` runs before the retry. */
async function withLostAnswer<T>(
  world: LogWorld,
  commit: () => Promise<T>,
  meanwhile: () => Promise<unknown> = async () => {},
): Promise<T> {
  const { network } = world.world
  const [leader, program] = [world.node(world.leaderOf()).machine, world.machine('program')]
  network.block(leader, program)
  const committed = commit()
  committed.catch(() => {})
  await world.sleep(300)
  await meanwhile()
  network.cut((link) => link.joins(program, leader))
  network.heal()
  return committed
}

/** Cuts the leader off from the other nodes, and the program from those. Resolves when another leads. */
async function deposeLeader(world: LogWorld): Promise<number[]> {
  const old = world.leaderOf()
  const others = [1, 2, 3].filter((id) => id !== old)
  const side = [world.node(old).machine, world.machine('program')]
  world.world.network.partition(
    side,
    [9, ...others].map((id) => world.node(id).machine),
  )
  await world.until(() => others.includes(world.leaderOf()))
  return others
}

describe('a commit whose answer is lost', () => {
  test.each([
    ['a plain one', {}, {}],
    ['a conditional one', {}, { ifEnd: 1 }],
    ['that of an exclusive writer', { exclusive: true }, {}],
  ])('is stored once, and resolves with its offset: %s', (_, settings, options) =>
    LogWorld.with(1, async (world) => {
      const log = await world.openLog(settings, world.client('program'))
      const other = await world.openLog()
      await log.commit('first')
      const offset = await withLostAnswer(
        world,
        () => log.commit('once', options),
        async () => {
          await other.commit('other')
          await world.start(1)
        },
      )
      expect([offset, await log.commit('last')]).toEqual([1, 3])
      expect(await valuesOf(other.iterate())).toEqual(['first', 'once', 'other', 'last'])
    })(),
  )

  test(
    'is not sent again after the log was trimmed, and says that it may be stored',
    ci,
    LogWorld.with(1, async (world) => {
      const log = await world.openLog({}, world.client('program'))
      const other = await world.openLog()
      await log.commit('first')
      const lost = withLostAnswer(
        world,
        () => log.commit('once'),
        () => other.truncateBefore(2),
      )
      expect(await failureOf(lost)).toMatchObject({ code: 'UNAVAILABLE', mayBeStored: true })
      expect(await log.commit('next')).toBe(2)
    }),
  )
})

test(
  'a delayed request is not appended by a leader that was trimmed, and has forgotten its first copy',
  LogWorld.with(1, async (world) => {
    const log = await world.openLog()
    await log.commit('first')
    const send = vi.spyOn(NodeConnection.prototype, 'send')
    await log.commit('once')
    const [call] = send.mock.calls
    await log.truncateBefore(2)
    vi.spyOn(ProducerStateManager.prototype, 'find').mockReturnValue(undefined)
    vi.spyOn(ProducerStateManager.prototype, 'findDuplicate').mockReturnValue(null)
    vi.spyOn(ProducerStateManager.prototype, 'check').mockReturnValue(null)
    await world.client().send(...present(call, 'The commit has sent a request'))
    expect(await valuesOf(log.iterate())).toEqual([])
  }),
)

test(
  'a commit succeeds although others have trimmed the log beyond the end that it knows',
  LogWorld.with(1, async (world) => {
    const [idle, busy] = [await world.openLog(), await world.openLog()]
    await busy.commitAll(['a', 'b'])
    await busy.truncateBefore(2)
    expect(await idle.commit('c')).toBe(2)
  }),
)

test(
  'an exclusive writer does not open while a replica that is out of sync could lead next',
  ci,
  LogWorld.with(3, async (world) => {
    await world.openLog()
    const leader = world.leaderOf()
    // Only the log's own partition is then below min.insync.replicas.
    await world.configure('log', 'min.insync.replicas', '3')
    await world.node(leader === 1 ? 2 : 1).running.stop()
    await world.sleep(3_000)
    const { message } = await failureOf(world.openLog({ exclusive: true, timeoutMs: 3_000 }))
    expect(message).toContain('NOT_ENOUGH_REPLICAS')
  }),
)

test(
  'on Apache Kafka, sync does not trust two replicas that are cut off from an in-sync third',
  ci,
  LogWorld.with(3, async (world) => {
    actAsApacheKafka()
    const stale = await world.openLog({ timeoutMs: 5_000 }, world.client('program'))
    await stale.commit('old')
    const third = world.leaderOf() === 1 ? 2 : 1
    const machinesOf = (ids: number[]) => ids.map((id) => world.node(id).machine)
    const side = [...machinesOf([1, 2, 3].filter((id) => id !== third)), world.machine('program')]
    // It may take over, and confirm commits alone once an operator lowers min.insync.replicas.
    world.world.network.partition(side, machinesOf([9, third]))
    expect(await codeOf(stale.sync())).toBe('UNAVAILABLE')
  }),
)

test(
  'the error of a commit says whether it may be stored, after a timeout and after an abort',
  ci,
  LogWorld.with(1, async (world) => {
    const log = await world.openLog({ timeoutMs: 2_000 }, world.client('program'))
    await log.commit('first')
    world.world.network.block(world.node(1).machine, world.machine('program'))
    const stop = new AbortController()
    const sent = failureOf(log.commit('sent', { signal: stop.signal }))
    const timedOut = failureOf(log.commit('timed out'))
    await world.sleep(100)
    const queued = failureOf(log.commit('queued', { signal: stop.signal }))
    const expired = failureOf(log.commit('expired'))
    const synced = codeOf(log.sync({ signal: stop.signal }))
    stop.abort()
    expect(await sent).toMatchObject({ code: 'ABORTED', mayBeStored: true })
    expect(await queued).toMatchObject({ code: 'ABORTED', mayBeStored: false })
    expect(await synced).toBe('ABORTED')
    expect(await timedOut).toMatchObject({ code: 'UNAVAILABLE', mayBeStored: true })
    expect(await expired).toMatchObject({ code: 'UNAVAILABLE', mayBeStored: false })
    world.world.network.heal()
    await log.commit('last')
    expect(await valuesOf(log.iterate())).toEqual(['first', 'sent', 'timed out', 'last'])
  }),
)

test(
  'concurrent commits share a request, and an idle copy sends one every ten seconds',
  ci,
  LogWorld.with(1, async (world) => {
    const list = await world.openList()
    await list.commit('first')
    const send = vi.spyOn(NodeConnection.prototype, 'send')
    const sent = (name: string) => send.mock.calls.filter(([it]) => it.name === name).length
    await Promise.all(Array.from({ length: 64 }, (_, index) => list.commit(`item ${index}`)))
    expect(sent('AppendAtEndRequest')).toBe(1)
    // It is idle once it has left its fingerprint, and has looked for stops to clear.
    await world.sleep(33_000)
    send.mockClear()
    await world.sleep(30_000)
    expect([sent('FetchRequest'), sent('MetadataRequest')]).toEqual([3, 0])
  }),
)

test(
  'of commits with the same ifEnd, exactly one is stored',
  LogWorld.with(1, async (world) => {
    const logs = await Promise.all([world.openLog(), world.openLog(), world.openLog()])
    const outcomes = await Promise.allSettled(logs.map((log) => log.commit('a', { ifEnd: 0 })))
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
    const conflict = { code: 'CONFLICT', mayBeStored: false }
    for (const it of outcomes)
      if (it.status === 'rejected') expect(it.reason).toMatchObject(conflict)
    await logs[0].commit('b')
    expect(await failureOf(logs[1].commit('c', { ifEnd: 3 }))).toMatchObject(conflict)
    expect(await logs[2].commit('d', { ifEnd: 2 })).toBe(2)
    expect(await valuesOf(logs[1].iterate())).toEqual(['a', 'b', 'd'])
  }),
)

describe('an exclusive writer', () => {
  test.each([false, true])(
    'is fenced as soon as another has opened the log (the leader restarts in between: %s)',
    (restarts) =>
      LogWorld.with(1, async (world) => {
        const old = await world.openLog({ exclusive: true })
        await old.commit('old')
        const next = await world.openLog({ exclusive: true })
        if (restarts) await world.start(1)
        expect(await codeOf(old.commit('fenced'))).toBe('FENCED')
        expect(await failureOf(old.commit('again'))).toMatchObject({ mayBeStored: false })
        expect(await next.commit('new')).toBe(1)
      })(),
  )

  test(
    'cannot store a commit that was on its way while another opened the log',
    LogWorld.with(1, async (world) => {
      const old = await world.openLog({ exclusive: true }, world.client('program'))
      await old.commit('old')
      world.world.network.stall(world.machine('program'), world.node(1).machine, 3_000)
      const late = codeOf(old.commit('late'))
      const next = await world.openLog({ exclusive: true })
      expect(await late).toBe('FENCED')
      expect(await valuesOf(next.iterate())).toEqual(['old'])
    }),
  )
})

test(
  'without AppendAtEnd, ifEnd and exclusive are refused by name, and the rest works',
  ci,
  LogWorld.with(1, async (world) => {
    actAsApacheKafka()
    const refusal = { code: 'UNSUITABLE', message: expect.stringContaining('ifEnd and exclusive') }
    expect(await failureOf(world.openLog({ exclusive: true }))).toMatchObject(refusal)
    const list = await world.openList()
    expect(await failureOf(list.commit('a', { ifEnd: 0 }))).toMatchObject(refusal)
    await list.commit('b')
    await list.snapshot()
    expect((await world.openList()).state.items).toEqual(['b'])
  }),
)

describe.each(['Highwater', 'Apache Kafka'])('with the requests that %s serves', (broker) => {
  test(
    'sync never answers from a leader that has been replaced',
    ci,
    LogWorld.with(3, async (world) => {
      if (broker === 'Apache Kafka') actAsApacheKafka()
      const stale = await world.openList({ timeoutMs: 5_000 }, world.client('program'))
      await stale.commit('old')
      const others = await deposeLeader(world)
      const fresh = await world.openList({}, world.client(undefined, others))
      await fresh.commit('new')
      expect(await codeOf(stale.sync())).toBe('UNAVAILABLE')
      world.world.network.heal()
      await stale.sync()
      expect(stale.state.items).toEqual(['old', 'new'])
    }),
  )

  test(
    'three copies apply each change once, while leaders are killed and all nodes lose power',
    ci,
    LogWorld.with(3, async (world) => {
      if (broker === 'Apache Kafka') actAsApacheKafka()
      const settings = { snapshotBytes: 20_000, timeoutMs: 120_000 }
      const copies = await Promise.all([0, 1, 2].map(() => world.openList(settings)))
      const confirmed = new Map<string, number>()
      const stop = new AbortController()
      const callers = [...copies, ...copies].map(async (copy, caller) => {
        for (let count = 0; !stop.signal.aborted; count++) {
          const item = `${caller}.${count}`
          confirmed.set(item, await copy.commit(item))
          await world.sleep(count % 10 === 0 ? 100 : 0)
        }
      })
      for (let round = 0; round < 2; round++) {
        await world.sleep(300)
        const leader = world.leaderOf()
        world.node(leader).kill()
        await world.until(() => ![leader, -1].includes(world.leaderOf()))
        await world.start(leader)
      }
      for (const id of [9, 1, 2, 3]) world.node(id).machine.powerCut(0)
      for (const id of [9, 1, 2, 3]) world.node(id).machine.powerOn()
      await Promise.all([9, 1, 2, 3].map((id) => world.start(id)))
      stop.abort()
      await Promise.all(callers)

      const inOrder = [...confirmed].sort(([, a], [, b]) => a - b).map(([item]) => item)
      for (const copy of [...copies, await world.openList(settings)]) {
        await copy.sync()
        expect(copy.state.items).toEqual(inOrder)
      }
      expect(world.events).toEqual([])
    }),
  )
})

test(
  'a log opens although its node is restarting',
  LogWorld.with(1, async (world) => {
    world.node(1).kill()
    const opening = world.openLog()
    await world.sleep(3_000)
    await world.start(1)
    expect(await (await opening).commit('first')).toBe(0)
  }),
)

/**
 * Versions of both state machines on the simulated world: the shared suite, races and crashes.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { checkStateMachine, openLog, openStateMachine } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { openAsCommand } from '../../src/libraries/embedded-log/embedded-logs.fixture.ts'
import { checkMachine } from '../../src/libraries/replicated-log/check.ts'
import { failureOf, LogWorld } from './log-world.fixture.ts'
import { MISTAKE_STORIES } from './mistakes-suite.fixture.ts'
import { SLIP_STORIES } from './slips-suite.fixture.ts'
import { SNAPSHOT_STORIES } from './snapshot-suite.fixture.ts'
import {
  expectRefusal,
  payUpTo,
  ROLLING_STORIES,
  run,
  V1,
  V2,
  VERSION_STORIES,
  WAITING,
} from './versions-suite.fixture.ts'

/** The stories' options have many types. */
function withEvents({ events }: LogWorld, options: object) {
  return { ...(options as typeof V1), onEvent: (event: LogEvent) => events.push(event) }
}

function onDisk(world: LogWorld, machine = 'embedded') {
  const process = world.machine(machine).process('log')
  const common = { io: process.io, journalBytes: 0 }
  const settings = (options: object) => ({ ...withEvents(world, options), ...common })
  return {
    process,
    events: world.events,
    open: (options: object) => openStateMachine('/log', settings(options)),
    check: (options: object) => checkStateMachine('/log', settings(options)),
    follow: (options: object) => openStateMachine('/log', { ...settings(options), readOnly: true }),
    openLog: () => openAsCommand('/log', common),
  }
}

function inCluster(world: LogWorld, machine?: string) {
  return {
    events: world.events,
    open: (options: object) =>
      ReplicatedMachine.open(world.client(machine), 'log', withEvents(world, options)),
    check: (options: object) =>
      checkMachine<object>(world.client(), 'log', withEvents(world, options)),
  }
}

test(
  'a script cannot truncate the changes that a replicated state machine needs',
  LogWorld.with(1, async (world) => {
    const place = inCluster(world)
    const truncate = async (offset: number): Promise<number> => {
      const log = await world.openLog()
      try {
        return await log.truncateBefore(offset)
      } finally {
        await log.close()
      }
    }
    await run(place, V1, 1, 2)
    await expectRefusal(truncate(1), 'INVALID', /from offset 0 on.*openStateMachine/)
    await run(place, V1, 'snapshot', 3)
    await expectRefusal(truncate(3), 'INVALID', /from offset 2 on/)
    expect(await truncate(2)).toBe(2)
    const shop = await place.open(V1)
    expect(await shop.log.truncateBefore(3)).toBe(3)
    await shop.close()
    expect(await run(place, V1)).toEqual({ paid: [1, 2, 3] })
  }),
)

test(
  'a script cannot truncate a replicated state machine that has a snapshot, and has never closed',
  LogWorld.with(1, async (world) => {
    const list = await world.openList()
    await list.commit('a').then(() => list.snapshot())
    await list.commit('b')
    await expectRefusal((await world.openLog()).truncateBefore(2), 'INVALID', /from offset 1 on/)
  }),
)

describe('an embedded state machine', () => {
  const it = (
    title: string,
    story: (place: ReturnType<typeof onDisk>, world: LogWorld) => Promise<void>,
  ) =>
    test(title, () => {
      const world = new LogWorld()
      return world.run(() => story(onDisk(world), world))
    })

  for (const [title, story] of Object.entries({
    ...VERSION_STORIES,
    ...SNAPSHOT_STORIES,
    ...MISTAKE_STORIES,
    ...SLIP_STORIES,
  }))
    it(title, story)

  it('is safe from a script, even if it has never closed', async (place, world) => {
    await (await place.open(V1)).commit(1)
    place.process.kill()
    const next = onDisk(world)
    await expectRefusal(openLog('/log', { io: next.process.io }), 'UNSUITABLE', /readOnly/)
    expect(await run(next, V1)).toEqual({ paid: [1] })
  })

  it('is followed through an upgrade by read-only programs that have the version', async (place) => {
    const shop = await place.open(WAITING)
    const [old, waiting, ahead] = await Promise.all([
      place.follow(V1),
      place.follow(WAITING),
      place.follow(V2),
    ])
    const states = async () => {
      await Promise.all([waiting.sync(), ahead.sync()])
      return [waiting.state, ahead.state]
    }
    await Promise.all([shop.commit(50), shop.commit(300)])
    expect(await states()).toEqual([{ paid: [50] }, { paid: [50], points: 0 }])
    await Promise.all([shop.upgrade(), shop.commit(400)])
    expect(await states()).toEqual([shop.state, { paid: [50, 400], points: 1 }])
    await expectRefusal(old.sync(), 'OUTDATED', /version 2/)
    expect(() => old.state).toThrow('version 2')
  })

  it('commits after an upgrade whose snapshot has failed, and needs previous until one is stored', async (place, world) => {
    await run(place, V1, 50)
    const effect = { kind: 'fail', code: 'IO' } as const
    world.machine('embedded').volume.inject({ operations: ['sync'], path: /snapshot-/, effect })
    await run(place, V2, 400)
    const alone = { ...V2, previous: undefined }
    await expectRefusal(place.open(alone), 'INVALID', /needs version 1/)
    await run(place, V2)
    expect(await run(place, alone)).toEqual({ paid: [50, 400], points: 1 })
  })

  it('refuses edited rules after a program that was killed', async (place, world) => {
    await (await place.open(V1)).commit(300)
    await world.sleep(6000)
    place.process.kill()
    const next = onDisk(world, 'embedded')
    await expectRefusal(next.open({ ...V1, apply: payUpTo(500) }), 'DIVERGED', /offset 1/)
    expect(await run(next, V1)).toEqual({ paid: [] })
  })

  it('writes one file for its fingerprint', async (place) => {
    await run(place, V1, 50)
    const exists = (name: string) => place.process.io.disk.exists(`/log/${name}`)
    expect(['fingerprint', 'fingerprint.json'].filter(exists)).toEqual(['fingerprint'])
  })

  for (const kind of ['kill', 'powerCut'] as const) {
    it(`has the old version or the new one after a ${kind} at each disk call of an upgrade`, async (_, world) => {
      const versions = new Set<number>()
      for (let nth = 1, isDone = false; !isDone; nth++) {
        const machine = world.machine(`pc${nth}`)
        const place = onDisk(world, machine.name)
        await run(place, V1, 50, 'snapshot', 300)
        const shop = await place.open(WAITING)
        const undo = machine.volume.inject({ nth, effect: { kind, when: 'before' } })
        let isPaid = false
        const work = async () => {
          await shop.upgrade()
          isPaid = await shop.commit(400)
          await shop.close()
        }
        work().catch(() => expect(place.process.isDead).toBe(true))
        await world.sleep(1000)
        undo()
        isDone = !place.process.isDead
        if (!machine.isOn) machine.powerOn()
        const again = await onDisk(world, machine.name).open(WAITING)
        versions.add(again.version)
        expect(isPaid ? [[50, 400]] : [[50], [50, 400]]).toContainEqual(again.state.paid)
        expect('points' in again.state).toBe(again.version === 2)
        await again.close()
      }
      expect([...versions]).toEqual([1, 2])
    })
  }

  it('compares no state with the fingerprint of records that were truncated', async (place) => {
    await run(place, V1, 50, 60)
    const log = await place.openLog()
    await log.truncateFrom(0)
    await log.close()
    const shop = await place.open(V1)
    await Promise.all([shop.commit(70), shop.commit(60)])
    expect((await place.check(V1)).state).toEqual({ paid: [70, 60] })
  })

  it('refuses versions and options that make no sense', async (place) => {
    const mistakes: Array<[object, RegExp]> = [
      [{ version: '2' }, /version is string/],
      [{ version: 0 }, /version is 0/],
      [{ version: undefined }, /migrate would never run/],
      [{ previous: V2 }, /previous.version is 2/],
      [{ previous: null }, /previous.initial is undefined/],
      [{ migrate: async () => ({}) }, /migrate is async/],
      [{ schema: { type: 'object' } }, /no Standard Schema/],
      [{ autoUpgrade: 'false' }, /autoUpgrade is string/],
      [{ skip: 3 }, /array of offsets/],
      [{ skip: [0] }, /a future change would be dropped/],
    ]
    for (const [options, text] of mistakes)
      await expectRefusal(place.open({ ...V2, ...options }), 'INVALID', text)
  })
})

describe('a replicated state machine', () => {
  const it = (
    title: string,
    story: (place: ReturnType<typeof inCluster>, world: LogWorld) => Promise<void>,
  ) =>
    test(
      title,
      LogWorld.with(1, (world) => story(inCluster(world), world)),
    )

  for (const [title, story] of Object.entries({
    ...VERSION_STORIES,
    ...ROLLING_STORIES,
    ...SNAPSHOT_STORIES,
    ...MISTAKE_STORIES,
    ...SLIP_STORIES,
  }))
    it(title, story)

  /** A copy whose requests take three seconds from now on. */
  async function slowCopy(world: LogWorld, options: object) {
    const copy = await inCluster(world, 'slow').open(options)
    await copy.commit(50)
    await world.sleep(100)
    world.world.network.stall(world.machine('slow'), world.node(1).machine, 3000)
    return copy
  }

  it('neither applies nor confirms what an old copy stores after the upgrade', async (place, world) => {
    const late = failureOf((await slowCopy(world, V1)).commit(60))
    const shop = await place.open(V2)
    expect(await late).toMatchObject({ code: 'OUTDATED', mayBeStored: false })
    await shop.sync()
    expect([shop.appliedEnd, shop.state.paid]).toEqual([3, [50]])
  })

  for (const [what, ...steps] of [['reads'], ['finds trimmed', 600, 'snapshot', 600, 'snapshot']]) {
    it(`sends a change again, in its order, that came after an upgrade which it ${what}`, async (place, world) => {
      const slow = await slowCopy(world, WAITING)
      const commits = [slow.commit(301), slow.commit(302)]
      if (steps.length > 0) await run(place, V1, 600)
      await run(place, V2, ...steps)
      expect(await Promise.all([...commits, slow.commit(303)])).toEqual([true, true, true])
      expect(await run(place, V2)).toEqual({ paid: [50, 301, 302, 303], points: 3 })
    })
  }

  it('stays at its version if migrate throws only after a change that overtook the upgrade', async (place, world) => {
    const old = await place.open(V1)
    const migrate: typeof V2.migrate = (state) => {
      expect(state.paid).toEqual([50])
      world.world.network.stall(world.machine('slow'), world.node(1).machine, 500)
      void old.commit(13)
      return V2.migrate(state)
    }
    const slow = await slowCopy(world, { ...WAITING, migrate })
    await expectRefusal(slow.upgrade(), 'INVALID', /migrate/)
    // The attempt has paused the other copy.
    const stop = new AbortController()
    const [aborted, paid] = [failureOf(old.commit(1, { signal: stop.signal })), old.commit(60)]
    stop.abort()
    expect([await aborted, await paid]).toMatchObject([
      { code: 'ABORTED', mayBeStored: false },
      true,
    ])
    expect(await run(place, V1)).toEqual({ paid: [50, 13, 60] })
  })

  it('commits a state that it cannot encode, if an outage hid the snapshot after the upgrade', async (place, world) => {
    let isSpoiled = false
    const encode = (state: object) => (isSpoiled ? expect.unreachable() : JSON.stringify(state))
    const decode = (bytes: Buffer): unknown => JSON.parse(String(bytes))
    const migrate: typeof V2.migrate = (state) => {
      world.world.network.stall(world.machine('slow'), world.node(1).machine, 40_000)
      return V2.migrate(state)
    }
    const options = { ...WAITING, migrate, stateFormat: { encode, decode }, timeoutMs: 1_000 }
    const copy = await inCluster(world, 'slow').open(options)
    await copy.commit(50)
    await run(place, V2)
    await world.sleep(45_000)
    isSpoiled = true
    expect(await copy.commit(400)).toBe(true)
  })

  it('stops a copy whose migrate gives another state', async (place) => {
    const other = await place.open({ ...WAITING, migrate: () => ({ paid: [], points: 0 }) })
    await other.commit(50)
    await run(place, V2)
    await expectRefusal(other.commit(60), 'DIVERGED', /offset 2/)
  })

  it('still knows that apply has removed a field, after two copies stored snapshots at once', async (place) => {
    const options = { ...V1, apply: (state: { paid?: unknown }) => delete state.paid }
    const [one, other] = [await place.open(options), await place.open(options)]
    await other.commit(1)
    await one.sync()
    await Promise.all([one.snapshot(), other.commit(2).then(() => other.snapshot())])
    expect([other.log.start, await run(place, options), place.events]).toEqual([1, {}, []])
  })

  it('keeps no fingerprint of a program that has failed to open', async (place) => {
    await (await place.open(V1)).commit(300)
    const broken = {
      ...V2,
      previous: { ...V1, apply: (state: number[]) => (state[0] = 1) },
      migrate() {},
    }
    await expectRefusal(place.open(broken), 'INVALID', /migrate/)
    expect(await run(place, V1)).toEqual({ paid: [] })
  })

  it('is not fenced by a program that cannot open the log, nor by a check', async (place) => {
    const exclusive = { ...V2, exclusive: true }
    const shop = await place.open(exclusive)
    await expectRefusal(place.open({ ...V1, exclusive: true }), 'OUTDATED', /version 2/)
    await expectRefusal(
      place.open({ ...exclusive, version: 3, previous: V2, migrate() {} }),
      'INVALID',
      /migrate/,
    )
    await place.check(exclusive)
    expect(await shop.commit(400)).toBe(true)
  })
})

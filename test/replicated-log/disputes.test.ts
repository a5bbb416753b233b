/**
 * Rules that were edited without a new version, beside instances that have the right ones.
 *
 * @module-tag ci
 */
import { expect, test, vi } from 'vitest'
import type { LogEvent } from '#libraries/embedded-log'
import { ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import { checkMachine } from '../../src/libraries/replicated-log/check.ts'
import { Writer } from '../../src/libraries/replicated-log/partition/writer.ts'
import { Snapshotter } from '../../src/libraries/replicated-log/snapshotter.ts'
import { Fingerprints } from '../../src/libraries/replicated-log/storage/fingerprints.ts'
import { onTopics, programPermissions, PermissionsWorld } from './permissions-world.fixture.ts'
import { expectRefusal, payUpTo, run, UNNAMED, V1 } from './versions-suite.fixture.ts'

const EDITED = { ...V1, apply: payUpTo(500) }
const DIFFERS = { level: 'error', event: 'log.machine.differs' }
const TEN_SECONDS = 10_000

/** Its programs have the permissions that the manual gives them. */
function placeIn(world: PermissionsWorld) {
  const events: LogEvent[] = []
  const onEvent = (event: LogEvent) => events.push(event)
  const settings = (options: object) => ({ ...(options as typeof V1), onEvent })
  const open = (options: object, client = world.client('alice')) =>
    ReplicatedMachine.open(client, 'log', settings(options))
  return {
    events,
    open,
    check: (options: object) => checkMachine(world.client('alice'), 'log', settings(options)),
    /** An instance that has left the fingerprint of a payment which only edited rules take. */
    async running(options: object) {
      const machine = await open(options)
      await machine.commit(300)
      await world.sleep(TEN_SECONDS)
      return machine
    },
  }
}

function it(
  title: string,
  story: (place: ReturnType<typeof placeIn>, world: PermissionsWorld) => Promise<void>,
) {
  test(
    title,
    PermissionsWorld.with((world) => story(placeIn(world), world)),
  )
}

it('edited rules neither pass the check nor open beside a running instance', async (place) => {
  const shop = await place.running(V1)
  await place.check(V1)
  await expectRefusal(place.check(EDITED), 'DIVERGED', /offset 1.*a running instance/)
  await expectRefusal(place.open(EDITED), 'DIVERGED', /offset 1.*a running instance/)
  expect([await shop.commit(300), await shop.readers()]).toEqual([false, []])
  expect(await run(place, V1)).toEqual({ paid: [] })
})

it('a rollback beside edited rules that have run alone opens with acceptDifference', async (place) => {
  await run(place, V1, 50)
  const edited = await place.running(EDITED)
  await expectRefusal(place.open(V1), 'DIVERGED', /a running instance.*acceptDifference/)
  await edited.close()
  await run(place, { ...V1, acceptDifference: true })
  expect(await run(place, V1)).toEqual({ paid: [50] })
})

for (const fate of ['has closed', 'still runs']) {
  it(`a rollback opens, and a snapshot ends its dispute, if the old instance ${fate}`, async (place, world) => {
    // Until a change shows the difference, nothing can refuse the edited rules.
    const edited = await place.open(EDITED)
    const old = await place.running(V1)
    await edited.commit(5)
    await edited.close()
    await (fate === 'has closed' ? old.sync().then(() => old.close()) : world.sleep(TEN_SECONDS))
    // The bad release restarts once more, which must not replace the others' fingerprints.
    await run(place, EDITED)
    place.events.length = 0
    const back = await place.open(V1)
    expect([back.state, place.events.splice(0)]).toMatchObject([{ paid: [5] }, [DIFFERS]])
    await back.snapshot()
    expect(await back.removeReader('highwater.diverged')).toBe(true)
    await place.check(V1)
    await run(place, V1, 6, 'snapshot')
    await back.sync()
    expect([back.log.start, place.events]).toEqual([2, []])
  })
}

it('a rollback after the edited rules have run alone opens with acceptDifference', async (place) => {
  await run(place, V1, 50)
  await (await place.running(EDITED)).close()
  await expectRefusal(place.open(V1), 'DIVERGED', /offset 2.*acceptDifference/)
  await run(place, { ...V1, acceptDifference: true })
  place.events.length = 0
  await place.check(V1)
  expect([await run(place, V1), place.events]).toEqual([{ paid: [50] }, []])
})

it('a running instance with other rules fails the check until a snapshot, and holds no records', async (place) => {
  const shop = await place.open(V1)
  await place.running(EDITED)
  await expectRefusal(place.check(V1), 'DIVERGED', /call snapshot\(\)/)
  await shop.snapshot()
  await place.check(V1)
  expect([place.events, await shop.readers()]).toEqual([[], []])
})

it('edited rules stay refused if they agree only with a successor of the closed instance', async (place) => {
  const keepLast = (limit: number) => ({
    ...V1,
    apply: (state: { paid: number[] }, cents: number) => (state.paid = [Math.min(cents, limit)]),
  })
  await run(place, keepLast(400), 450)
  await place.running(keepLast(400))
  await expectRefusal(place.open(keepLast(500)), 'DIVERGED', /offset 1.*an earlier run/)
})

it('a replay that may yet be refused takes no snapshot', async (place) => {
  const other = await place.open(V1)
  await run(place, V1, 300)
  for (const cents of [1, 2]) await other.commit(cents)
  await other.close()
  const request = vi.spyOn(Snapshotter.prototype, 'request')
  await expectRefusal(place.open({ ...EDITED, snapshotBytes: 1 }), 'DIVERGED', /offset 1/)
  expect(request).not.toHaveBeenCalled()
})

it('edited rules that are refused store no snapshot after a skipped change', async (place) => {
  const other = await place.open(V1)
  await run(place, V1, 300)
  for (const cents of [1, 2]) await other.commit(cents)
  await other.close()
  await expectRefusal(place.open({ ...EDITED, skip: [1] }), 'DIVERGED', /offset 1/)
  expect(await run(place, V1)).toEqual({ paid: [1, 2] })
})

it('an instance leaves fingerprints also without a version, and none while it is idle', async (place, world) => {
  const write = vi.spyOn(Fingerprints.prototype, 'write')
  await (await place.running(V1)).close()
  write.mockClear()
  const shop = await place.open(UNNAMED)
  await world.sleep(TEN_SECONDS)
  for (const cents of [1, 2, 3]) await shop.commit(cents)
  await world.sleep(3 * TEN_SECONDS)
  expect(write.mock.calls).toMatchObject([[{ fingerprint: 2, offset: 4 }]])
})

it('an instance whose apply has thrown leaves no fingerprint of its half-changed state', async (place, world) => {
  const apply: typeof V1.apply = (state, cents) =>
    V1.apply(state, cents) && (cents < 2 || expect.unreachable('a bug'))
  const shop = await place.open({ ...V1, apply })
  await shop.commit(1)
  await expectRefusal(shop.commit(2), 'FAILED', /a bug/)
  await world.sleep(TEN_SECONDS)
  expect((await place.check(V1)).state).toEqual({ paid: [1, 2] })
})

it('a slow checksum holds the state still, and takes a hundredth of the time', async (place, world) => {
  const write = vi.spyOn(Fingerprints.prototype, 'write')
  const large = { ...V1, initial: () => ({ padding: Array<number>(55_000).fill(0), paid: [] }) }
  const client = world.client('alice')
  const shop = await place.open(large, client)
  const { clock } = client.io
  await shop.commit(1)
  await world.sleep(1000)
  // The checksum's second turn comes late, and a commit arrives meanwhile.
  vi.spyOn(clock, 'soon').mockImplementationOnce((next) => {
    clock.after(300, next)
    void shop.commit(2)
  })
  await world.sleep(3 * TEN_SECONDS)
  expect(write.mock.calls).toMatchObject([[{ offset: 1 }]])
  await place.check(large)
  await world.sleep(TEN_SECONDS)
  expect(write.mock.calls).toMatchObject([[{ offset: 1 }], [{ offset: 2 }]])
})

const withFormat = (rules: object, indent = 0) => ({
  ...rules,
  stateFormat: {
    encode: ({ paid }: { paid: number[] }) => JSON.stringify({ paid }, null, indent),
    decode: (bytes: Buffer): unknown => JSON.parse(String(bytes)),
  },
})

it("with a program's own decode, edited rules differ, and a cache or other bytes do not", async (place) => {
  await place.running(withFormat(V1))
  await expectRefusal(place.check(withFormat(EDITED)), 'DIVERGED', /a running instance/)
  await place.check(withFormat(V1, 2))
  const apply: typeof V1.apply = (state, cents) => V1.apply(Object.assign(state, { cents }), cents)
  await place.check(withFormat({ ...V1, apply }))
})

const FOLLOW = [...onTopics('READ DESCRIBE_CONFIGS', 'log', 'log.meta'), 'WRITE TOPIC log.meta']

it('who may not commit stores nothing about the state, until the right is granted', async (place, world) => {
  const owner = await place.open(UNNAMED, world.client())
  await world.allowOnly(FOLLOW)
  const follower = await place.open({ ...EDITED, snapshotBytes: 1 })
  const message = expect.stringContaining('readOnly: true')
  expect(place.events).toEqual([{ level: 'warn', event: 'log.not.writable', message }])
  const promoted = await place.open(V1)
  await place.open({ ...V1, apply: () => expect.unreachable('a bug') })
  await owner.commit(300)
  const commit = vi.spyOn(Writer.prototype, 'commit')
  await world.sleep(2 * TEN_SECONDS)
  await expectRefusal(follower.snapshot(), 'NOT_ALLOWED', /readOnly/)
  const log = await ReplicatedLog.open(world.client('alice'), 'log')
  await expectRefusal(log.saveSnapshot({ offset: 1, data: Buffer.of() }), 'NOT_ALLOWED', /readOnly/)
  await follower.close()
  const ownersFingerprint = { value: expect.stringContaining('"fingerprint":2') }
  expect(commit.mock.calls).toMatchObject([[[ownersFingerprint]]])
  expect((await place.open(V1, world.client())).state).toEqual({ paid: [] })
  await world.allowOnly(programPermissions())
  await promoted.snapshot()
  expect(await log.loadSnapshot()).toMatchObject({ offset: 1 })
})

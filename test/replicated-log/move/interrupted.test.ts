/** A move that fails at a chosen step, or whose copy is wrong. `move.test.ts` cuts the power at many moments. */
import { afterEach, expect, test, vi } from 'vitest'
import { openLog } from '#libraries/embedded-log'
import { ReplicatedLog } from '#libraries/replicated-log'
import {
  cancelMoveToCluster,
  cancelMoveToDirectory,
  moveToCluster,
  moveToDirectory,
} from '../../../src/libraries/replicated-log/move/move.ts'
import type { MoveOptions } from '../../../src/libraries/replicated-log/move/move.ts'
import { StoredHeader } from '../../../src/libraries/replicated-log/storage/header.ts'
import { failureOf, LogWorld, valuesOf } from '../log-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const why = async (call: Promise<unknown>) => (await failureOf(call)).message

async function prepare(world: LogWorld, path = '/log'): Promise<MoveOptions> {
  const { io } = world.machine('host').process('move')
  const log = await openLog(path, { io })
  await log.commitAll(['a', 'b'])
  await log.close()
  return { client: world.client('host'), name: 'log', io, path }
}

/** The next step that a move stores in the cluster fails, before or after it has arrived. */
function breakNextStep(isStored: boolean): void {
  const change = vi.spyOn(StoredHeader.prototype, 'change')
  change.mockImplementationOnce(async function (this: StoredHeader, move) {
    if (isStored) await this.change(move)
    throw new Error('interrupted')
  })
}

test(
  'a move that has not arrived opens nowhere, until it is cancelled',
  LogWorld.with(1, async (world) => {
    const options = await prepare(world)
    await cancelMoveToCluster(options)
    breakNextStep(false)
    await expect(moveToCluster(options)).rejects.toThrow('interrupted')
    expect(await why(world.openLog())).toContain('is not complete')
    await expect(openLog('/log', { io: options.io })).rejects.toThrow('move')
    breakNextStep(true)
    await expect(cancelMoveToCluster(options)).rejects.toThrow('interrupted')
    expect(await why(moveToCluster(options))).toContain('its cancellation has begun')
    await cancelMoveToCluster(options)
    expect(await why(world.openLog())).toContain('was cancelled')
    expect(await valuesOf((await openLog('/log', { io: options.io })).iterate())).toEqual([
      'a',
      'b',
    ])
  }),
)

test(
  'a move that has arrived can only be finished, and one that has left can be repeated or cancelled',
  LogWorld.with(1, async (world) => {
    const options = await prepare(world)
    breakNextStep(true)
    await expect(moveToCluster(options)).rejects.toThrow('interrupted')
    expect(await why(cancelMoveToCluster(options))).toContain('has arrived')
    expect(await moveToCluster(options)).toBeNull()

    const back = { ...options, path: '/back' }
    await cancelMoveToDirectory(back)
    const leave = async () => {
      breakNextStep(true)
      await expect(moveToDirectory(back)).rejects.toThrow('interrupted')
    }
    await leave()
    await cancelMoveToDirectory(back)
    await (await world.openLog()).commit('c')
    await leave()
    expect(await moveToDirectory(back)).toMatchObject({ start: 0, end: 3 })
  }),
)

test.each([
  [['x'], 0],
  [['a', 'b', 'c'], 2],
])('a move does not finish with the copy %j', (copied, offset) =>
  LogWorld.with(1, async (world) => {
    const options = await prepare(world)
    const commitAll = vi.spyOn(ReplicatedLog.prototype, 'commitAll')
    commitAll.mockImplementationOnce(function (this: ReplicatedLog, records) {
      const [{ timestampMs }] = records as unknown as [{ timestampMs: number }]
      return this.commitAll(copied.map((value) => ({ value, timestampMs })))
    })
    expect(await why(moveToCluster(options))).toContain(`the copy differs at offset ${offset}`)
    expect(await why(world.openLog())).toContain('is not complete')
  })(),
)

/** Requests that a queue must not repeat, or let wait. */
import { afterEach, expect, it, vi } from 'vitest'
import {
  FindCoordinatorRequest,
  IncrementalAlterConfigsRequest,
  OffsetCommitRequest,
} from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { ShareSession } from '#client/consumer'
import { findBacklogs } from '../../src/libraries/queue/storage/backlog.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { inWorld } from './queue-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

it(
  "a user who may not read the share group's state asks once, and then goes by an estimate",
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const ran: string[] = []
    for (const value of ['stays', 'stays', 'ends']) await queue.add(value)
    queue.work(({ value }) => ran.push(value) < 3 && new Promise(() => {}), { concurrency: 3 })
    await world.until(() => ran.length === 3)
    const creations = ['DESCRIBE TOPIC', 'DESCRIBE GROUP'].map((permission) =>
      grant('alice', permission, { resourceName: 'q' }),
    )
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(1_000)
    const firstUnstarted = async (client = world.client()) =>
      (await findBacklogs(client, layoutOf('q'), 'waiting', true))[0]?.from
    expect(await firstUnstarted()).toBe(3)

    const alice = world.client('alice')
    const asked = vi.spyOn(alice, 'shareCoordinator')
    expect([await firstUnstarted(alice), await firstUnstarted(alice)]).toEqual([2, 2])
    expect(asked).toHaveBeenCalledOnce()
  }),
)

it(
  'the acknowledgement of the last job does not travel in a long poll, which would delay its answer',
  inWorld(async (world) => {
    const fetches = vi.spyOn(ShareSession.prototype, 'fetch')
    const queue = await world.open<string>('q')
    queue.work(() => {})
    for (const value of 'abc') {
      await queue.add(value)
      await world.sleep(1_000)
    }
    const waitsOf = (hasAcks: boolean): number[] =>
      fetches.mock.calls.flatMap(([, , waitMs, acks = []]) =>
        acks.length > 0 === hasAcks ? [waitMs] : [],
      )
    expect(waitsOf(true)).toHaveLength(3)
    expect(Math.max(...waitsOf(true))).toBeLessThan(500)
    expect(Math.max(...waitsOf(false))).toBeGreaterThan(500)
  }),
)

it(
  'opening a queue that is set up asks for no change of settings, which its user may lack the permission to',
  inWorld(async (world) => {
    const sent = vi.spyOn(NodeConnection.prototype, 'send')
    const changesWhileOpening = async (): Promise<number> => {
      sent.mockClear()
      await world.open('q')
      await world.sleep(100)
      return sent.mock.calls.filter(([it]) => it === IncrementalAlterConfigsRequest).length
    }
    expect(await changesWhileOpening()).toBeGreaterThan(0)
    expect(await changesWhileOpening()).toBe(0)
  }),
)

it(
  'a worker that moves delayed jobs does not look up its coordinator for each commit',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    queue.work(() => {})
    await world.sleep(8_000)
    const sent = vi.spyOn(NodeConnection.prototype, 'send')
    for (let count = 0; count < 20; count++) {
      await queue.add('', { delayMs: 100 })
      await world.sleep(200)
    }
    const countOf = (request: unknown) => sent.mock.calls.filter(([it]) => it === request).length
    expect(countOf(OffsetCommitRequest)).toBeGreaterThan(15)
    expect(countOf(FindCoordinatorRequest)).toBeLessThan(5)
  }),
)

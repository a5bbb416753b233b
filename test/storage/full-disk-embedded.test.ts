/**
 * An embedded log's ways back from a full disk: on a simulated one, and on a real ext4.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import type { TestContext } from 'vitest'
import { nodeIo } from '#foundation/io'
import type { Io } from '#foundation/io'
import { World } from '#foundation/simulated'
import { openLog, openStateMachine } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { commitUntilFull, fillUp, onExt4, SALE, SHOP } from './full-disk.fixture.ts'

const DISK_MIB = 6

class Scene {
  readonly events: LogEvent[] = []
  readonly io: Io
  readonly folder: string
  readonly path: string

  constructor(io: Io, folder: string) {
    this.io = io
    this.folder = folder
    this.path = `${folder}/shop`
  }

  open(options: { keepChangesMs?: number } = {}) {
    const onEvent = (event: LogEvent): number => this.events.push(event)
    return openStateMachine(this.path, { ...SHOP, io: this.io, onEvent, ...options })
  }

  /** Another program takes what the log has left. */
  async fill(shop: Shop): Promise<void> {
    expect(await commitUntilFull(shop)).toMatchObject({ code: 'NO_SPACE' })
    fillUp(this.io.disk, this.folder)
  }

  async expectGoesOn(shop: Shop): Promise<void> {
    const { sold } = shop.state
    for (let count = 0; count < 20; count++) await shop.commit(SALE)
    await shop.close()
    await using again = await this.open()
    expect(again.state.sold).toBe(sold + 20)
  }
}

type Shop = Awaited<ReturnType<Scene['open']>>

type Story = (scene: Scene) => Promise<void>

function stories(on: (story: Story) => (context: TestContext) => Promise<void>): void {
  test(
    'a forgotten reader is reported in time, and removing it lets commits go on, even after restarts',
    on(async (scene) => {
      let shop = await scene.open()
      await shop.openReader('forgotten')
      await scene.fill(shop)
      expect(scene.events[0]?.message).toMatch(/reader 'forgotten' .* keeps about .* free/)
      await expect(shop.commit(SALE)).rejects.toThrow(`highwater log describe ${scene.path}`)
      for (let starts = 0; starts < 3; starts++) {
        await shop.close()
        fillUp(scene.io.disk, scene.folder)
        shop = await scene.open()
        await scene.fill(shop)
      }
      expect(scene.io.disk.stat(`${scene.path}/highwater.reserve`)?.sizeBytes).toBeGreaterThan(
        200_000,
      )
      expect(shop.log.start).toBe(0)
      await shop.removeReader('forgotten')
      await scene.expectGoesOn(shop)
    }),
  )

  test(
    'removing a reader with results frees the snapshots with which it has filled the disk',
    on(async (scene) => {
      const initial = () => ({ ...SHOP.initial(), padding: '.'.repeat(500_000) })
      await using shop = await openStateMachine(scene.path, {
        ...SHOP,
        initial,
        io: scene.io,
        onEvent() {},
      })
      await shop.openReader('forgotten', { results: true })
      const sell = async (): Promise<void> => {
        for (let count = 0; count < 15; count++) await shop.commit('').then(() => shop.snapshot())
      }
      await expect(sell()).rejects.toMatchObject({ code: 'NO_SPACE' })
      fillUp(scene.io.disk, scene.folder)
      await shop.removeReader('forgotten')
      await sell()
    }),
  )

  test(
    'a reader can be removed from a log that has no reserve',
    on(async (scene) => {
      const shop = await scene.open()
      await shop.openReader('forgotten')
      scene.io.disk.removeFile(`${scene.path}/highwater.reserve`)
      await scene.fill(shop)
      await shop.removeReader('forgotten')
      await scene.expectGoesOn(shop)
    }),
  )

  test(
    'a reader that catches up frees its changes',
    on(async (scene) => {
      const shop = await scene.open()
      const reader = await shop.openReader('late')
      await scene.fill(shop)
      for await (const { offset } of reader.changes()) reader.ack(offset)
      await reader.close()
      for (let tries = 0; shop.log.start === 0 && tries < 500; tries++) {
        await shop.commit(SALE).catch(() => {})
        await new Promise<void>((resolve) => void scene.io.clock.after(20, resolve))
      }
      await shop.readers()
      await scene.expectGoesOn(shop)
    }),
  )

  test(
    'a lower keepChangesMs lets commits go on',
    on(async (scene) => {
      const shop = await scene.open({ keepChangesMs: Infinity })
      await scene.fill(shop)
      await shop.close()
      // A restart frees a little, such as the commit journal.
      const restarted = await scene.open()
      await scene.fill(restarted)
      await restarted.close()
      fillUp(scene.io.disk, scene.folder)
      await scene.expectGoesOn(await scene.open({ keepChangesMs: 0 }))
    }),
  )

  test(
    'erase frees the kept changes only by force',
    on(async (scene) => {
      const shop = await scene.open({ keepChangesMs: Infinity })
      await scene.fill(shop)
      await expect(shop.erase()).rejects.toMatchObject({ code: 'BUSY' })
      expect(shop.log.start).toBe(0)
      await shop.erase({ force: true })
      await scene.expectGoesOn(shop)
    }),
  )

  test(
    'a plain log with one segment can truncate',
    on(async ({ io, path, folder }) => {
      await using log = await openLog(path, { io })
      await commitUntilFull(log)
      fillUp(io.disk, folder)
      expect(log.stats().segments).toBe(1)
      expect(await log.truncateBefore(5)).toBe(5)
      const start = await log.truncateBefore(log.end)
      for (let count = 0; count < 20; count++) expect(await log.commit(SALE)).toBe(start + count)
    }),
  )
}

describe('on a full simulated disk', () =>
  stories((story) => () => {
    const world = new World({ seed: 1 })
    const disk = { capacityBytes: DISK_MIB << 20, mayStopLoops: true }
    return world.settle(story(new Scene(world.machine('a', { disk }).process('shop').io, '/disk')))
  }))

describe('on a full ext4', { tags: 'ci' }, () =>
  stories(
    (story) =>
      ({ skip }) =>
        onExt4(DISK_MIB + 2, skip, (folder) => story(new Scene(nodeIo(), folder))),
  ),
)

describe.each([8, 8192])('on a disk of %i MiB', (sizeMib) => {
  const RESERVE = '/log/highwater.reserve'
  const on = (story: (io: Io) => Promise<void>) => () => {
    const world = new World({ seed: 1 })
    const disk = { capacityBytes: sizeMib * 2 ** 20, mayStopLoops: true }
    return world.settle(story(world.machine('a', { disk }).process('shop').io))
  }

  test(
    'a log gets its reserve once it has something to free, and gives it up when it opens small',
    on(async (io) => {
      const log = await openLog('/log', { io })
      await log.commit(SALE)
      expect(io.disk.exists(RESERVE)).toBe(false)
      await log.commit(SALE.repeat(5))
      expect(io.disk.exists(RESERVE)).toBe(true)
      await log.truncateFrom(1)
      await log.close()
      await openLog('/log', { io })
      expect(io.disk.exists(RESERVE)).toBe(false)
    }),
  )

  test(
    'the snapshots that a log keeps count toward its reserve',
    on(async (io) => {
      const log = await openLog('/log', { io })
      const save = async (sizeBytes: number) =>
        log.saveSnapshot({ offset: (await log.commit('a')) + 1, data: Buffer.alloc(sizeBytes) })
      for (let count = 0; count < 8; count++) await save(50_000)
      expect(io.disk.exists(RESERVE)).toBe(false)
      await save(250_000)
      expect(io.disk.exists(RESERVE)).toBe(true)
      await log.close()
      await openLog('/log', { io })
      expect(io.disk.exists(RESERVE)).toBe(true)
    }),
  )
})

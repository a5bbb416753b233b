/**
 * A LogFile behaves like a plain buffer, whether its changes happen at once or wait in the queue.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BufferPool } from '#foundation/base'
import { World } from '#foundation/simulated'
import { byDepth } from '../../../../test/harness/depth.ts'
import { keepBusy, writerOn } from '../logs.fixture.ts'
import { LogFile } from './log-file.ts'

/** Overwrites returned memory, so that any later use of it shows. */
class PoisonedPool extends BufferPool {
  override release(buffer: Buffer): void {
    super.release(buffer.fill(0xee))
  }
}

const KINDS = [
  'append',
  'append',
  'append',
  'append',
  'truncate',
  'create',
  'overwrite',
  'readAsync',
  'sync',
  'toggleDevice',
  'nextEvent',
  'nextEvent',
  'nextEvent',
] as const

interface Step {
  readonly kind: (typeof KINDS)[number]
  readonly index: 0 | 1
  readonly at: number
  readonly bytes: Uint8Array
}

const anyStep = fc.record<Step>({
  kind: fc.constantFrom(...KINDS),
  index: fc.constantFrom(0, 0, 1),
  at: fc.nat(200),
  bytes: fc.uint8Array({ minLength: 1, maxLength: 30 }),
})

/** A file, and the content that it must have. */
class Twin {
  readonly file: LogFile
  content = Buffer.alloc(0)

  constructor(file: LogFile) {
    this.file = file
    file.create()
  }

  change({ kind, at, bytes }: Step): void {
    const { file, content } = this
    const position = at % (content.length + 1)
    const reused = Buffer.from(bytes)
    if (kind === 'append') {
      file.append(reused, content.length)
      this.content = Buffer.concat([content, bytes])
    } else if (kind === 'truncate') {
      file.truncate(position)
      this.content = content.subarray(0, position)
    } else if (kind === 'create') {
      file.create()
      this.content = Buffer.alloc(0)
    } else if (kind === 'overwrite' && position < content.length) {
      file.overwrite(reused.subarray(0, reused.copy(content, position)), position)
    }
    reused.fill(0xdd)
  }

  async expectRead(call: 'read' | 'readAsync', at: number, sizeBytes: number): Promise<void> {
    const position = at % (this.content.length + 3)
    const target = Buffer.alloc(sizeBytes)
    const count = await this.file[call](target, position)
    expect(target.toString('hex', 0, count)).toBe(
      this.content.toString('hex', position, position + sizeBytes),
    )
    expect(this.file.size()).toBe(this.content.length)
  }
}

async function compare(seed: number, steps: readonly Step[]): Promise<void> {
  const world = new World({ seed })
  const machine = world.machine('a')
  const { disk, clock } = machine.process('a').io
  const buffers = new PoisonedPool(1_000_000, 1)
  const writer = writerOn(disk, {
    clock,
    buffers,
    path: '/',
    openFilesMax: 1,
    synchronousWrites: false,
  })
  let endSync = seed % 4 === 0 ? null : keepBusy(writer.device)
  const twins = [new Twin(new LogFile(writer, '/a')), new Twin(new LogFile(writer, '/b'))] as const
  for (const step of steps) {
    const { kind, index, at, bytes } = step
    const twin = twins[index]
    twin.change(step)
    if (kind === 'toggleDevice') {
      await endSync?.()
      endSync = endSync === null ? keepBusy(writer.device) : null
    } else if (kind === 'nextEvent') {
      const { eventCount } = world
      await world.run({ until: () => world.eventCount > eventCount })
    } else if (kind === 'readAsync') {
      await world.settle(twin.expectRead('readAsync', at, bytes.length * 3))
    } else if (kind === 'sync' || kind === 'overwrite') {
      // Reads need to show overwritten bytes only after a sync.
      await world.settle(twin.file.sync())
      expect(machine.volume.durableBytes(twin.file.path)).toEqual(twin.content)
    }
    await twin.expectRead('read', at, bytes.length)
    for (const each of twins) await each.expectRead('read', 0, 2000)
  }
  for (const { file } of twins) file.close()
  await world.settle(writer.whenQueueDrained())
  for (const { file, content } of twins) expect(disk.readFile(file.path)).toEqual(content)
  expect(writer.files.openCount).toBe(0)
}

test('a log file reads and stores what a plain buffer holds, on a busy or idle device', async () => {
  const steps = fc.array(anyStep, { maxLength: 60, size: 'max' })
  await fc.assert(fc.property(fc.nat(), steps, compare), { numRuns: byDepth(13, 200, 600) })
})

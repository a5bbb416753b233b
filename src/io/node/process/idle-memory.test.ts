import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { collectGarbage, flagsFor, mustCollect } from './idle-memory.ts'
import type { MemorySeen } from './idle-memory.ts'

const MIB = 1024 * 1024
const IDLE: MemorySeen = {
  nowMs: 100_000,
  burstMs: null,
  utilization: 0.01,
  heapTotal: 95 * MIB,
  heapUsed: 36 * MIB,
}

describe('mustCollect()', () => {
  it('is true in an idle moment, but not too often', () => {
    expect(mustCollect(IDLE, -Infinity)).toBe(true)
    expect(mustCollect({ ...IDLE, utilization: 0.5 }, -Infinity)).toBe(false)
    expect(mustCollect(IDLE, 99_000)).toBe(false)
    expect(mustCollect(IDLE, 69_000)).toBe(true)
  })

  it('is false in a runtime that cannot tell whether it is idle', () => {
    expect(mustCollect({ ...IDLE, utilization: null }, -Infinity)).toBe(false)
  })

  it('is true soon after the start, but not in a short pause of a load', () => {
    expect(mustCollect({ ...IDLE, burstMs: 98_000 }, -Infinity)).toBe(false)
    expect(mustCollect({ ...IDLE, burstMs: 94_000 }, -Infinity)).toBe(true)
    expect(mustCollect({ ...IDLE, burstMs: 94_000 }, 0)).toBe(false)
    expect(mustCollect({ ...IDLE, burstMs: 69_000 }, 0)).toBe(true)
  })

  it('is false for the heap of ten thousand replicas, which V8 shrinks by itself when idle', () => {
    const large = { ...IDLE, heapTotal: 160 * MIB, heapUsed: 100 * MIB }
    expect(mustCollect(large, -Infinity)).toBe(false)
    expect(flagsFor(large)).toMatch(/^--optimize-for-size .*trigger=0$/)
    expect(flagsFor({ ...large, burstMs: 94_000 })).toMatch(/^--optimize-for-size .*trigger=5$/)
    expect(flagsFor({ ...large, burstMs: 70_000 })).toBe(flagsFor(large))
    for (const other of [{ utilization: 0.1 }, { utilization: null }, IDLE])
      expect(flagsFor({ ...large, burstMs: 94_000, ...other })).toMatch(/^--no-opt.*trigger=0$/)
  })

  it('is true after the start, even if the heap is full of its garbage', () => {
    expect(mustCollect({ ...IDLE, heapTotal: 23 * MIB, heapUsed: 18 * MIB }, -Infinity)).toBe(true)
  })

  it('is false if a collection would free little or take long', () => {
    expect(mustCollect({ ...IDLE, heapTotal: 40 * MIB }, 0)).toBe(false)
    const large = { ...IDLE, heapTotal: 900 * MIB, heapUsed: 400 * MIB }
    expect(mustCollect(large, -Infinity)).toBe(false)
  })
})

/** Keeps every tenth object of a burst, so that each page of the heap has survivors. */
const BURST = `
  import { getHeapStatistics } from 'node:v8'
  import { collectGarbage } from ${JSON.stringify(new URL('idle-memory.ts', import.meta.url).href)}
  function burst() {
    const all = Array.from({ length: 100_000 }, (_, i) => new Array(50).fill(i))
    collectGarbage()
    return all.filter((_, i) => i % 10 === 0)
  }
  globalThis.kept = burst()
  const before = getHeapStatistics().total_heap_size
  collectGarbage()
  console.log(before - getHeapStatistics().total_heap_size)
`

describe('collectGarbage()', () => {
  it('gives back the pages that a burst has left nearly empty', () => {
    const output = execFileSync(process.execPath, ['--input-type=module', '--eval', BURST])
    expect(Number(output.toString())).toBeGreaterThan(25 * MIB)
  })

  it('collects, and leaves no gc() behind', () => {
    const ref = new WeakRef({ bytes: Buffer.alloc(1000) })
    return new Promise<void>((resolve) => {
      setImmediate(() => {
        collectGarbage()
        expect(ref.deref()).toBeUndefined()
        expect('gc' in globalThis).toBe(false)
        resolve()
      })
    })
  })
})

/** V8's version tag changes with its flags. Prints whether they are still those of an idle process. */
const WAKING = `
  import { cachedDataVersionTag } from 'node:v8'
  import { expectWork, returnMemoryWhenIdle } from ${JSON.stringify(new URL('idle-memory.ts', import.meta.url).href)}
  let check
  globalThis.setInterval = (callback) => ((check = callback), { unref() {} })
  globalThis.kept = new Array(8_000_000).fill(0.5)
  performance.now = () => 0
  performance.eventLoopUtilization = () => ({ idle: 1, utilization: 0 })
  returnMemoryWhenIdle()
  check()
  const idle = cachedDataVersionTag()
  const later = () => ((performance.now = () => 60_000), check())
  console.log([expectWork, check, later].map((step) => (step(), cachedDataVersionTag() === idle)).join())
`

it('expectWork() ends the flags of an idle process at once, and for a while', () => {
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', WAKING])
  expect(output.toString().trim()).toBe('false,false,true')
})

import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { flagsFor, Growth } from './idle-memory.ts'
import type { MemorySeen } from './idle-memory.ts'

const MIB = 1024 * 1024
const IDLE: MemorySeen = {
  quietMs: Infinity,
  utilization: 0.01,
  heapUsedBytes: 100 * MIB,
  heldBytes: 120 * MIB,
  grownBytes: 50 * MIB,
}

describe('flagsFor()', () => {
  it('favours memory in an idle node with a large heap, most of all soon after a burst', () => {
    expect(flagsFor(IDLE)).toMatch(/^--optimize-for-size .*trigger=0$/)
    expect(flagsFor({ ...IDLE, quietMs: 6_000 })).toMatch(/^--optimize-for-size .*trigger=5$/)
    expect(flagsFor({ ...IDLE, quietMs: 30_000 })).toBe(flagsFor(IDLE))
  })

  it('does the same if a burst has left a small heap with many empty pages and dead buffers', () => {
    expect(flagsFor({ ...IDLE, heapUsedBytes: 20 * MIB })).toBe(flagsFor(IDLE))
  })

  it.each([
    { utilization: 0.1 },
    { utilization: null },
    { heapUsedBytes: 36 * MIB, heldBytes: 60 * MIB },
  ])("keeps V8's defaults with %j", (other) => {
    expect(flagsFor({ ...IDLE, quietMs: 6_000, ...other })).toMatch(/^--no-opt.*trigger=0$/)
  })
})

/**
 * The seconds at which a model of V8 collects, in ten minutes. It has 100 MiB of live objects, and
 * collects when it has optimized for size for 8 s.
 */
function collections(garbageMibAt: (second: number) => number): number[] {
  const growth = new Growth()
  const seconds: number[] = []
  let [heldBytes, optimizedSeconds, isReturning] = [100 * MIB, 0, false]
  for (let second = 0; second < 600; second++) {
    optimizedSeconds = isReturning ? optimizedSeconds + 1 : 0
    if (optimizedSeconds >= 8 && heldBytes >= 104 * MIB) {
      heldBytes = 100 * MIB
      seconds.push(second)
    }
    heldBytes += garbageMibAt(second) * MIB
    const grownBytes = growth.measure(1000 * second, isReturning, heldBytes, heldBytes)
    isReturning = flagsFor({ ...IDLE, heldBytes, grownBytes }).startsWith('--optimize')
  }
  return seconds
}

it('the little garbage of idle clients causes a collection only for each 16 MiB', () => {
  expect(collections(() => 1 / 8)).toEqual([32, 168, 304, 440, 576])
})

it('the memory of each burst is returned, also if it is smaller than the one before', () => {
  const bursts: Record<number, number> = { 100: 200, 300: 20, 310: 50, 500: 30 }
  expect(collections((second) => bursts[second] ?? 0)).toEqual([101, 308, 311, 508])
})

/** V8's version tag changes with its flags. Prints whether they are still those of an idle process. */
const waking = (ballast: string): string => `
  import { cachedDataVersionTag } from 'node:v8'
  import { expectWork, returnMemoryWhenIdle } from ${JSON.stringify(new URL('idle-memory.ts', import.meta.url).href)}
  let check
  globalThis.setInterval = (callback) => ((check = callback), { unref() {} })
  globalThis.kept = ${ballast}
  performance.now = () => 0
  performance.eventLoopUtilization = () => ({ idle: 1, utilization: 0 })
  returnMemoryWhenIdle()
  check()
  const idle = cachedDataVersionTag()
  const later = () => ((performance.now = () => 60_000), check())
  console.log([expectWork, check, later].map((step) => (step(), cachedDataVersionTag() === idle)).join())
`

it.each([
  ['a large heap', 'new Array(8_000_000).fill(0.5)'],
  ['many buffers', 'Buffer.alloc(80_000_000)'],
])(
  'an idle process with %s sets the flags, and expectWork() ends them for a while',
  (_, ballast) => {
    const output = execFileSync(process.execPath, [
      '--input-type=module',
      '--eval',
      waking(ballast),
    ])
    expect(output.toString().trim()).toBe('false,false,true')
  },
)

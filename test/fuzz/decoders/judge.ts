/** One input through one target: what became of it, what it cost. */
import { getHeapStatistics } from 'node:v8'
import { memoryMaxOf } from './target.ts'
import type { Fate, Target } from './target.ts'

/** The largest buffer asked for since it was last looked at. */
let largestBufferBytes = 0

const ALLOCATORS = ['alloc', 'allocUnsafe', 'allocUnsafeSlow'] as const

/** Remembers how large the buffers are that are asked for, also those that nobody ever fills, until the returned function is called. */
export function watchBuffers(): () => void {
  const originals = ALLOCATORS.map((name) => Buffer[name])
  for (const [index, name] of ALLOCATORS.entries()) {
    const original = originals[index] as (...args: unknown[]) => Buffer<ArrayBuffer>
    Buffer[name] = (size: number, ...rest: unknown[]): Buffer<ArrayBuffer> => {
      if (size > largestBufferBytes) largestBufferBytes = size
      return original(size, ...rest)
    }
  }
  return () => {
    for (const [index, name] of ALLOCATORS.entries()) {
      Object.assign(Buffer, { [name]: originals[index] })
    }
  }
}

/** Throws what the input brought to light. */
export async function judge(target: Target, input: Buffer): Promise<Fate> {
  const { length } = input
  const memoryMax = memoryMaxOf(target, length)
  largestBufferBytes = 0
  const before = memoryOf()
  const fate = await target.read(input)
  const taken = Math.max(memoryOf() - before, largestBufferBytes)
  if (taken > memoryMax) throw new Error(`it took ${taken} bytes of memory for ${length} bytes`)
  return fate
}

function memoryOf(): number {
  const { used_heap_size, external_memory } = getHeapStatistics()
  return used_heap_size + external_memory
}

/** What an input brings to light, with where; null: nothing. What does not come twice was memory of an earlier input. */
export async function failureOf(target: Target, input: Buffer): Promise<string | null> {
  return (await failureNow(target, input)) === null ? null : failureNow(target, input)
}

async function failureNow(target: Target, input: Buffer): Promise<string | null> {
  try {
    await judge(target, Buffer.from(input))
    return null
  } catch (error) {
    return error instanceof Error ? (error.stack ?? error.message) : String(error)
  }
}

const SHRINK_MS_MAX = 3000

/** A shorter input that fails alike, if one is found soon. */
export async function shrink(target: Target, input: Buffer): Promise<Buffer> {
  const kind = kindOf(await failureOf(target, input))
  const endMs = performance.now() + SHRINK_MS_MAX
  let best = input
  for (let size = best.length >> 1; size > 0; size >>= 1) {
    for (let at = 0; at + size <= best.length && performance.now() < endMs;) {
      const shorter = Buffer.concat([best.subarray(0, at), best.subarray(at + size)])
      target.seal?.(shorter)
      if (kindOf(await failureOf(target, shorter)) === kind) best = shorter
      else at += size
    }
  }
  return best
}

/** A message without what differs from input to input. */
function kindOf(failure: string | null): string | null {
  return failure?.replaceAll(/\d+/g, '#').slice(0, 40) ?? null
}

/** Properties that hold for every message in every version. A quick run takes the first and the last. */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Reader, WireError, Writer } from '#kafka/codec'
import type { Steps } from '#kafka/codec'
import {
  apis,
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  RequestHeader,
  ResponseHeader,
} from '#kafka/protocol'
import { byDepth, firstSeed, sample } from '../harness/depth.ts'
import { arbitraryMessage, arbitraryTags, encodeByTwin } from './arbitrary.fixture.ts'
import type { AnyMessage } from './arbitrary.fixture.ts'

const messages: readonly AnyMessage[] = [
  ...[...apis.values()].flatMap(({ request, response }) => [request, response]),
  RequestHeader,
  ResponseHeader,
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
]

function versionsOf({ versions: [first, last] }: AnyMessage): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

async function forEveryVersion(
  check: (message: AnyMessage, version: number) => Promise<void>,
): Promise<void> {
  for (const message of messages) {
    for (const version of sample(versionsOf(message), 2, Infinity)) {
      try {
        await check(message, version)
      } catch (cause) {
        throw new Error(`${message.name} version ${version}`, { cause })
      }
    }
  }
}

/** Decodes, and says how much of the buffer was read; null for bytes that are refused. Any other error passes through. */
function decode(
  message: AnyMessage,
  version: number,
  bytes: Buffer,
): { value: unknown; read: number } | null {
  const reader = new Reader(bytes)
  try {
    return { value: message.decode(reader, version), read: reader.position }
  } catch (error) {
    if (error instanceof WireError) return null
    throw error
  }
}

function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Objects and arrays of a decoded value that are its own, not shared defaults. */
function countContainers(value: unknown): number {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return 0
  if (Buffer.isBuffer(value)) return 1
  let count = 1
  for (const inner of Object.values(value)) count += countContainers(inner)
  return count
}

async function samples(message: AnyMessage, version: number, count: number): Promise<Buffer[]> {
  const values = await fc.sample(arbitraryMessage(message, version), {
    numRuns: count,
    seed: firstSeed + version,
  })
  return values.map((value) => message.toBuffer(version, value))
}

describe('every message in every version', () => {
  it('is checked: requests, responses, headers and the consumer protocol', () => {
    expect(messages.length).toBe(2 * 91 + 4)
  })

  it('decodes to what was encoded, by the same bytes as the twin encoder', async () => {
    await forEveryVersion(async (message, version) => {
      await fc.assert(
        fc.property(arbitraryMessage(message, version), (value) => {
          const bytes = message.toBuffer(version, value)
          expect(bytes).toEqual(encodeByTwin(message, version, value))
          expect(decode(message, version, bytes)).toEqual({ value, read: bytes.length })
        }),
        { numRuns: byDepth(4, 10, 50) },
      )
    })
  })

  it('is the same when it is read and written in steps', async () => {
    await forEveryVersion(async (message, version) => {
      for (const bytes of await samples(message, version, byDepth(2, 5, 10))) {
        const value = finish(message.decodeInSteps(new Reader(bytes), version))
        expect(value).toEqual(message.decode(new Reader(bytes), version))
        const writer = new Writer()
        finish(message.encodeInSteps(writer, version, value))
        expect(writer.toBuffer()).toEqual(bytes)
      }
    })
  })

  it('passes over unknown tagged fields', async () => {
    await forEveryVersion(async (message, version) => {
      if (!message.isFlexible(version)) return
      await fc.assert(
        fc.property(arbitraryMessage(message, version), arbitraryTags, (value, tags) => {
          const bytes = encodeByTwin(message, version, value, tags)
          expect(decode(message, version, bytes)).toEqual({ value, read: bytes.length })
        }),
        { numRuns: byDepth(2, 5, 20) },
      )
    })
  })

  it('is refused when it is cut short at any byte', async () => {
    await forEveryVersion(async (message, version) => {
      for (const bytes of await samples(message, version, byDepth(1, 1, 3))) {
        for (const size of sample([...bytes.keys()], 10, Infinity)) {
          expect(decode(message, version, bytes.subarray(0, size))).toBeNull()
        }
      }
    })
  })

  it('takes no more objects than bytes, whatever was changed in it', async () => {
    await forEveryVersion(async (message, version) => {
      const [bytes] = await samples(message, version, 1)
      if (bytes === undefined || bytes.length === 0) return
      const change = fc.record({
        at: fc.nat(bytes.length - 1),
        by: fc.oneof(fc.constantFrom(0xff, 0x7f, 0x80, 0), fc.integer({ min: 0, max: 255 })),
        length: fc.integer({ min: 1, max: 5 }),
      })
      await fc.assert(
        fc.property(fc.array(change, { minLength: 1, maxLength: 6 }), (changes) => {
          const mutant = Buffer.from(bytes)
          for (const { at, by, length } of changes) {
            mutant.fill(by, at, Math.min(at + length, mutant.length))
          }
          const decoded = decode(message, version, mutant)
          expect(countContainers(decoded?.value)).toBeLessThanOrEqual(mutant.length + 1)
        }),
        { numRuns: byDepth(5, 15, 80) },
      )
    })
  })

  it('is refused or read, never anything else, when the bytes are noise', async () => {
    await forEveryVersion(async (message, version) => {
      await fc.assert(
        fc.property(fc.uint8Array({ maxLength: 60 }), (noise) => {
          const bytes = Buffer.from(noise)
          const decoded = decode(message, version, bytes)
          expect(countContainers(decoded?.value)).toBeLessThanOrEqual(bytes.length + 1)
        }),
        { numRuns: byDepth(4, 10, 50) },
      )
    })
  })
})

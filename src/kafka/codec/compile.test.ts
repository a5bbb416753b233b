import { afterEach, describe, expect, it, vi } from 'vitest'
import { USES_BEFORE_COMPILING } from './composites.ts'
import { array, field, int16, int32, message, nullable, Reader, string, struct } from './index.ts'
import type { Draft } from './index.ts'

const VERSIONS = [1, 2, 3, 4]

function newExample() {
  return message(
    { name: 'Example', versions: [1, 4], flexibleSince: 3 },
    {
      name: field(nullable(string), { default: 'none' }),
      count: field(int32, { since: 2, until: 3, default: -1 }),
      items: array({ id: int16, note: field(string, { since: 2, tag: 0, tagSince: 4 }) }),
      end: field(int32, { since: 3, tag: 1, default: 9 }),
      place: field(struct({ x: field(int16, { default: -1 }) }), { since: 3, tag: 0 }),
    },
  )
}
type Example = ReturnType<typeof newExample>

const FULL = { name: 'a', count: 7, items: [{ id: 1, note: 'b' }], end: 5, place: { x: 3 } }
const DRAFTS: Array<Draft<Example>> = [
  FULL,
  { items: [] },
  { name: null, count: 0, items: [{ id: 1 }, { id: 2, note: '' }], end: 9, place: {} },
  { items: [], end: 0 },
  { items: [], place: { x: 0 } },
]

function muchUsed(version: number): Example {
  const example = newExample()
  for (let i = 0; i < USES_BEFORE_COMPILING; i++) example.toBuffer(version, FULL)
  return example
}

/** The message or the error as text, so that the order of the fields counts too. */
function read(example: Example, bytes: Buffer, version: number): string {
  try {
    return JSON.stringify(example.decode(new Reader(bytes), version))
  } catch (error) {
    return String(error)
  }
}

afterEach(() => {
  vi.unstubAllGlobals()
})

describe('a message that is used often', () => {
  it.each(VERSIONS)('writes the same bytes as before it was compiled (version %i)', (version) => {
    const used = muchUsed(version)
    for (const draft of DRAFTS) {
      expect(used.toBuffer(version, draft)).toEqual(newExample().toBuffer(version, draft))
    }
  })

  it.each(VERSIONS)(
    'reads and refuses the same as before it was compiled (version %i)',
    (version) => {
      const used = muchUsed(version)
      for (const draft of DRAFTS) {
        const whole = newExample().toBuffer(version, draft)
        for (let end = 0; end <= whole.length; end++) {
          const bytes = whole.subarray(0, end)
          expect(read(used, bytes, version)).toBe(read(newExample(), bytes, version))
        }
      }
    },
  )

  it('tries once to compile each struct, and works where the runtime forbids that', () => {
    let tries = 0
    vi.stubGlobal('Function', function forbidden() {
      tries += 1
      throw new EvalError('Code generation from strings disallowed for this context')
    })
    const first = newExample().toBuffer(4, FULL)
    const triesAtFirst = tries
    const later = muchUsed(4).toBuffer(4, FULL)
    vi.unstubAllGlobals()
    expect([triesAtFirst, tries]).toEqual([0, 3])
    expect(later).toEqual(first)
  })
})

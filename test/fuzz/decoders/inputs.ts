/** From seeds to hostile inputs. Input `index` of a run follows from the seed alone, so that a run can be taken up anywhere. */
import { Prng } from '#foundation/base'
import { changeBytes } from '../change.ts'
import { readCorpus } from './corpus.ts'
import type { Target } from './target.ts'

/** Inputs do not grow beyond this: long ones are the business of the bounds that the seeds reach. */
const SIZE_MAX = 64 * 1024
const GROWTH_MAX = 8 * 1024
const INDEX_FACTOR = 0x9e37_79b1

const NUMBERS = ['0', '-1', '1', '2147483647', '2147483648', '4294967296', '9223372036854775807']
const ODD_NUMBERS = [
  '1e9',
  '1.5',
  '0x10',
  '-0',
  '007',
  'NaN',
  'Infinity',
  '99999999999999999999',
  '',
]
const PIECES = [
  '\n',
  '\r\n',
  ' ',
  '\t',
  '\\',
  '\\u00',
  '\\uD800',
  '=',
  ':',
  '"',
  '{',
  ']',
  ',',
  '\0',
]
const STRANGE = ['#', '__proto__', '\u2028', 'é', '٣', '../', 'null', 'true']

export class Inputs {
  readonly #target: Target
  readonly #seed: number
  readonly #seeds: readonly Buffer[]

  constructor(target: Target, seed: number) {
    this.#target = target
    this.#seed = seed
    const sound = target.seeds(new Prng(seed)).filter(({ length }) => length <= SIZE_MAX)
    this.#seeds = [...sound, ...readCorpus(target.name).map(({ bytes }) => bytes)]
  }

  /** The one at `index`, in memory of its own. */
  at(index: number): Buffer {
    const prng = new Prng((this.#seed + Math.imul(index + 1, INDEX_FACTOR)) >>> 0)
    const bytes = prng.chance(0.02) ? prng.bytes(prng.int(0, 100)) : prng.pick(this.#seeds)
    return this.#mutant(prng, bytes)
  }

  #mutant(prng: Prng, bytes: Buffer): Buffer {
    const { isText = false, seal } = this.#target
    let room = Buffer.alloc(bytes.length + GROWTH_MAX)
    let end = bytes.copy(room)
    for (let n = prng.pick([1, 1, 1, 2, 3, 5]); n > 0; n--) {
      if (isText && prng.chance(0.7)) {
        const changed = Buffer.from(changeText(prng, room.toString('utf8', 0, end)))
        room = Buffer.alloc(changed.length + GROWTH_MAX)
        end = changed.copy(room)
      } else {
        end = changeBytes(prng, room, 0, end, 0, prng.pick(this.#seeds))
      }
      if (end > SIZE_MAX || room.length - end < GROWTH_MAX / 2) break
    }
    const mutant = Buffer.from(room.subarray(0, end))
    if (seal !== undefined && prng.chance(0.9)) seal(mutant)
    return mutant
  }
}

/** One change of a word, a number or a line. */
function changeText(prng: Prng, text: string): string {
  const lines = text.split('\n')
  const at = prng.int(0, lines.length - 1)
  switch (prng.int(0, 6)) {
    case 0:
    case 1:
      return replaceMatch(prng, text, /-?\d+/g, prng.pick(prng.chance(0.5) ? NUMBERS : ODD_NUMBERS))
    case 2:
      return replaceMatch(
        prng,
        text,
        /[\w.-]+/g,
        prng.pick([...STRANGE, ...NUMBERS, 'x'.repeat(300)]),
      )
    case 3:
      return lines.toSpliced(at, 1).join('\n')
    case 4:
      return lines.toSpliced(at, 0, prng.pick(lines)).join('\n')
    case 5: {
      const to = prng.int(0, text.length)
      return text.slice(0, to) + prng.pick([...PIECES, ...STRANGE]) + text.slice(to)
    }
    default:
      return text.slice(0, prng.int(0, text.length))
  }
}

function replaceMatch(prng: Prng, text: string, pattern: RegExp, by: string): string {
  const matches = [...text.matchAll(pattern)]
  if (matches.length === 0) return text + by
  const { index, 0: found } = prng.pick(matches)
  return text.slice(0, index) + by + text.slice(index + found.length)
}

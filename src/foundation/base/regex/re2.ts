/**
 * The engine for every pattern that a client sends. It matches whole texts against RE2's syntax
 * (github.com/google/re2/wiki/Syntax), as RE2/J does in Apache Kafka. It follows all paths through
 * the pattern at once, so its time is linear in the text.
 *
 * The package re2js (2.12.0) offers no limit that is low enough for an event loop, and counts no
 * work: it took 2.5 s and 270 MB to compile `a{1000}` written 570 times, which any client could send.
 */
import type { CharClass } from './char-class.ts'
import { Re2Reader } from './re2-reader.ts'
import type { Anchor } from './re2-reader.ts'

const LENGTH_MAX = 4_000
/** Bounds a pattern's memory, and with {@link LENGTH_MAX} the steps for each character of a text. */
const STATES_MAX = 4_000
const DEPTH_MAX = 100
/** As in RE2. */
const COPIES_MAX = 1_000
const ONE_UNIT_LAST = 0xff_ff

interface State {
  /** The characters that lead on from here. Null: it leads on without one, if `anchor` holds. */
  readonly chars: CharClass | null
  readonly anchor: Anchor | null
  readonly next: State[]
  /** The round in which it was last reached. */
  round: number
}

/** Makes the states of a part of the pattern, which lead to `next`. Returns the first of them. */
type Part = (next: State) => State

/** Returns the error if the pattern is invalid, too large, or uses what RE2 lacks. */
export function compileRe2(pattern: string): Re2Pattern | SyntaxError {
  try {
    return new Re2Pattern(pattern)
  } catch (error) {
    if (error instanceof SyntaxError) return error
    throw error
  }
}

export class Re2Pattern {
  /** Grows with the work done, so that a caller can pause without a clock. */
  steps = 0
  readonly #end: State = { chars: null, anchor: null, next: [], round: 0 }
  readonly #start: State
  #round = 0

  /** Throws SyntaxError; see {@link compileRe2}. */
  constructor(pattern: string) {
    if (pattern.length > LENGTH_MAX) {
      throw new SyntaxError(`it has ${pattern.length} characters, and allowed are ${LENGTH_MAX}`)
    }
    this.#start = new Parser(pattern).whole()(this.#end)
  }

  /** Whether the whole text matches. Null: it has given up after `stepsMax` steps. */
  matches(text: string): boolean
  matches(text: string, stepsMax: number): boolean | null
  matches(text: string, stepsMax = Infinity): boolean | null {
    const stepsEnd = this.steps + stepsMax
    let pending = [this.#start]
    for (let position = 0; pending.length > 0;) {
      if (this.steps > stepsEnd) return null
      const round = ++this.#round
      const code = text.codePointAt(position)
      const following: State[] = []
      for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
        this.steps += 1
        if (state.round === round) continue
        state.round = round
        const { chars, anchor, next } = state
        const leadsOn =
          chars === null
            ? (anchor?.(text, position) ?? true)
            : code !== undefined && chars.has(code, this)
        if (leadsOn) for (const one of next) (chars === null ? pending : following).push(one)
      }
      if (code === undefined) return this.#end.round === round
      position += code > ONE_UNIT_LAST ? 2 : 1
      pending = following
    }
    return false
  }
}

class Parser {
  readonly #reader: Re2Reader
  #statesLeft = STATES_MAX

  constructor(pattern: string) {
    this.#reader = new Re2Reader(pattern)
  }

  whole(): Part {
    const part = this.#alternatives(0)
    if (!this.#reader.isAtEnd) throw new SyntaxError('it has a ) without a (')
    return part
  }

  #alternatives(depth: number): Part {
    if (depth > DEPTH_MAX) throw new SyntaxError(`it nests more than ${DEPTH_MAX} groups`)
    const sequences = [this.#sequence(depth)]
    while (this.#reader.take(/\|/y) !== null) sequences.push(this.#sequence(depth))
    // Even an empty group gets a state, so that the limit also bounds the work of repeating it.
    return (next) => this.#fork(sequences.map((sequence) => sequence(next)))
  }

  #sequence(depth: number): Part {
    const reader = this.#reader
    const parts: Part[] = []
    let isRepeated = false
    while (!reader.isAtEnd && reader.take(/(?=[|)])/y) === null) {
      const counts = this.#counts()
      if (counts === null) parts.push(...this.#operands(depth))
      else {
        const part = parts.pop()
        if (part === undefined || isRepeated) throw new SyntaxError('it repeats nothing')
        parts.push(this.#repeated(part, ...counts))
      }
      isRepeated = counts !== null
    }
    return (next) => parts.reduceRight((state, part) => part(state), next)
  }

  /** Reads a group, an atom or a quotation. A change of flags gives no part. */
  #operands(depth: number): Part[] {
    const reader = this.#reader
    const quoted = reader.take(/\\Q([^]*?)(?:\\E|$)/y)?.[1]
    if (quoted !== undefined) {
      return Array.from(quoted, (one) => this.#atom(reader.literal(one), null))
    }
    if (reader.take(/\(/y) !== null) return this.#group(depth)
    const anchor = reader.anchor()
    return [this.#atom(anchor === null ? reader.charClass() : null, anchor)]
  }

  #group(depth: number): Part[] {
    const reader = this.#reader
    const outerFlags = reader.flags
    // U is about greed, which makes no difference to a whole text.
    const flags = reader.take(/\?([imsU]*)(?:-([imsU]+))?([:)])/y)
    if (flags !== null) {
      const [, on = '', off = '', end] = flags
      reader.flags = new Set([...outerFlags, ...on.split('')].filter((flag) => !off.includes(flag)))
      if (end === ')') return []
    } else if (reader.take(/\?P?<\w+>/y) === null && reader.take(/\?/y) !== null) {
      throw new SyntaxError('RE2 has no such group: it can look neither ahead nor behind')
    }
    const part = this.#alternatives(depth + 1)
    if (reader.take(/\)/y) === null) throw new SyntaxError('it has a ( without a )')
    reader.flags = outerFlags
    return [part]
  }

  #counts(): [min: number, max: number] | null {
    // Braces around anything else, even a number with a leading zero, stand for themselves.
    const match = this.#reader.take(/(?:([*+?])|\{(0|[1-9]\d*)(?:(,)(0|[1-9]\d*|))?\})\??/y)
    if (match === null) return null
    const [, sign, least, comma, most] = match
    if (sign !== undefined) return [sign === '+' ? 1 : 0, sign === '?' ? 1 : Infinity]
    const min = Number(least)
    const max = comma === undefined ? min : most === '' ? Infinity : Number(most)
    if (min > max || Math.max(min, Number(most ?? 0)) > COPIES_MAX) {
      throw new SyntaxError(`it repeats ${match[0]} times, and allowed are 0 to ${COPIES_MAX}`)
    }
    return [min, max]
  }

  #repeated(part: Part, min: number, max: number): Part {
    return (next) => {
      let first = this.#fork([next])
      if (max === Infinity) first.next.push(part(first))
      else for (let count = min; count < max; count++) first = this.#fork([part(first), next])
      for (let count = 0; count < min; count++) first = part(first)
      return first
    }
  }

  #atom(chars: CharClass | null, anchor: Anchor | null): Part {
    return (next) => this.#state(chars, anchor, [next])
  }

  #fork(next: State[]): State {
    return this.#state(null, null, next)
  }

  #state(chars: CharClass | null, anchor: Anchor | null, next: State[]): State {
    this.#statesLeft -= 1
    if (this.#statesLeft < 0) {
      throw new SyntaxError(`with its repetitions it has more than ${STATES_MAX} parts`)
    }
    return { chars, anchor, next, round: 0 }
  }
}

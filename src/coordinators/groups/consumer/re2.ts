/**
 * Matches whole topic names against a regular expression in RE2's syntax
 * (github.com/google/re2/wiki/Syntax), in time linear in the name: it follows all ways through the
 * pattern at once.
 *
 * `base/automaton.ts` does that for JavaScript's syntax, which lacks `(?i)`, `\Q`, `[[:alpha:]]` and
 * more, and allows few repetitions. Topic names are ASCII, so here each class is a small table.
 *
 * The package re2js (2.10.0) has no limit on its work: it took three seconds to compile one pattern
 * of 4,000 characters, which any member could send.
 */
import { ANY, Re2Reader } from './re2-atoms.ts'
import type { CharacterSet, Place } from './re2-atoms.ts'

const LENGTH_MAX = 4_000
/** A name takes at most one step for each state and character: a few milliseconds with these. */
const STATES_MAX = 4_000
const DEPTH_MAX = 100
/** As in RE2. */
const COPIES_MAX = 1_000

interface State {
  /** The characters that lead on from here. Null: it leads on without one, if `place` holds. */
  readonly set: CharacterSet | null
  readonly place: Place | null
  readonly next: State[]
  /** The round in which it was last reached. */
  round: number
}

/** Makes the states of a part of the pattern, which lead to `next`. Returns the first of them. */
type Part = (next: State) => State

export class TopicPattern {
  /** Grows with the work done, so that a caller can pause without a clock. */
  steps = 0
  readonly #end: State = { set: null, place: null, next: [], round: 0 }
  readonly #start: State
  #round = 0

  /** Throws SyntaxError if the pattern is invalid, too large, or uses what RE2 lacks. */
  constructor(pattern: string) {
    if (pattern.length > LENGTH_MAX) {
      throw new SyntaxError(`it has ${pattern.length} characters, and allowed are ${LENGTH_MAX}`)
    }
    this.#start = new Parser(pattern).whole()(this.#end)
  }

  matches(name: string): boolean {
    let pending = [this.#start]
    for (let position = 0; pending.length > 0; position++) {
      const round = ++this.#round
      const code = position < name.length ? name.charCodeAt(position) : 0
      const following: State[] = []
      for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
        this.steps += 1
        if (state.round === round) continue
        state.round = round
        const { set, place, next } = state
        if (set === null ? place?.(name, position) === false : set[code] !== 1) continue
        for (const one of next) (set === null ? pending : following).push(one)
      }
      if (position === name.length) return this.#end.round === round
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
    const place = reader.place()
    if (place !== null) return [this.#atom(null, place)]
    return [this.#atom(reader.take(/\./y) === null ? reader.characters() : ANY, null)]
  }

  #group(depth: number): Part[] {
    const reader = this.#reader
    const { ignoresCase } = reader
    // The other flags are about line ends and greed, which make no difference to a whole name.
    const flags = reader.take(/\?([imsU]*)(?:-([imsU]+))?([:)])/y)
    if (flags !== null) {
      const [, on = '', off = '', end] = flags
      reader.ignoresCase = (ignoresCase || on.includes('i')) && !off.includes('i')
      if (end === ')') return []
    } else if (reader.take(/\?P?<\w+>/y) === null && reader.take(/\?/y) !== null) {
      throw new SyntaxError('RE2 has no such group: it can look neither ahead nor behind')
    }
    const part = this.#alternatives(depth + 1)
    if (reader.take(/\)/y) === null) throw new SyntaxError('it has a ( without a )')
    reader.ignoresCase = ignoresCase
    return [part]
  }

  #counts(): [min: number, max: number] | null {
    const match = this.#reader.take(/(?:([*+?])|\{(\d+)(?:(,)(\d*))?\})\??/y)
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

  #atom(set: CharacterSet | null, place: Place | null): Part {
    return (next) => this.#state(set, place, [next])
  }

  #fork(next: State[]): State {
    return this.#state(null, null, next)
  }

  #state(set: CharacterSet | null, place: Place | null, next: State[]): State {
    this.#statesLeft -= 1
    if (this.#statesLeft < 0) {
      throw new SyntaxError(`with its repetitions it has more than ${STATES_MAX} parts`)
    }
    return { set, place, next, round: 0 }
  }
}

/** What a fuzz target is: one decoder, with sound inputs to begin from. */
import { isDeepStrictEqual } from 'node:util'
import type { Prng } from '#foundation/base'

/** What became of an input. Anything else that happens to one (an exception, a wrong answer) is thrown, and is a failure. */
export type Fate = 'read' | 'refused'

export interface Target {
  readonly name: string
  /** Inputs that must be read, from our own encoders. Deterministic by the generator. */
  seeds(prng: Prng): Buffer[]
  /** Reads an input, which it may change; holds what was read against what it must be. */
  read(input: Buffer): Fate | Promise<Fate>
  /** Makes checksums right again, in place, so that what is under them is looked at. */
  readonly seal?: (input: Buffer) => void
  /** The input is text: it is changed by words and lines as well. */
  readonly isText?: boolean
  /** Memory that reading an input of so many bytes may take. Default: {@link memoryMaxOf}. */
  readonly memoryMax?: (sizeBytes: number) => number
}

const MIB = 1024 * 1024

/** An object for every byte or two, as arrays of empty structs make them, and whatever the engine needs. */
export function memoryMaxOf({ memoryMax }: Target, sizeBytes: number): number {
  return memoryMax === undefined ? 4 * MIB + sizeBytes * 512 : memoryMax(sizeBytes)
}

/** A decoder's answer to what it declares it may refuse. */
export const REFUSED = Symbol('refused')

interface Codec<T> {
  readonly name: string
  readonly seeds: (prng: Prng) => Buffer[]
  /** Throws one of `errors`, or gives null or {@link REFUSED}, to refuse. */
  readonly decode: (input: Buffer) => T | null | typeof REFUSED
  readonly encode: (value: T) => Buffer
  /** What the decoder says it may throw. */
  readonly errors?: ReadonlyArray<abstract new (...args: never[]) => Error>
  /** Throws when what was read breaks a rule of the format. */
  readonly check?: (value: T) => void
  readonly seal?: (input: Buffer) => void
  readonly isText?: boolean
}

/** A target for a decoder that has an encoder: what is read, written and read again must be the same. */
export function roundTrip<T>(codec: Codec<T>): Target {
  const { name, seeds, encode, check, seal, isText = false, errors = [] } = codec
  const decode = (input: Buffer): T | typeof REFUSED => {
    const value = refusing(errors, () => codec.decode(input))
    return value ?? REFUSED
  }
  return {
    name,
    seeds,
    isText,
    ...(seal === undefined ? {} : { seal }),
    read(input) {
      const value = decode(input)
      if (value === REFUSED) return 'refused'
      check?.(value)
      same('what was encoded again', decode(encode(value)), value)
      return 'read'
    },
  }
}

/** Runs `work`; an error of a declared class is a refusal, any other passes through. */
export function refusing<T>(
  errors: ReadonlyArray<abstract new (...args: never[]) => Error>,
  work: () => T,
): T | typeof REFUSED {
  try {
    return work()
  } catch (error) {
    if (errors.some((kind) => error instanceof kind)) return REFUSED
    throw error
  }
}

/** Throws unless both are the same. */
export function same(what: string, found: unknown, wanted: unknown): void {
  if (isDeepStrictEqual(found, wanted)) return
  throw new Error(`${what} is ${show(found)}, wanted ${show(wanted)}`)
}

/** Throws unless it holds. */
export function must(holds: boolean, what: string): asserts holds {
  if (!holds) throw new Error(what)
}

function show(value: unknown): string {
  const text = JSON.stringify(value, (_key, inner: unknown) =>
    typeof inner === 'symbol' ? inner.toString() : inner,
  )
  return (text ?? String(value)).slice(0, 300)
}

/**
 * Decodes the blocks of lz4 and snappy in WebAssembly, into memory that is used again. The addons
 * of these codecs allocate their output at each call, which costs more than the decoding.
 *
 * Both formats alternate between literals, which are copied from the input, and matches, which
 * repeat earlier output. They differ only in how they write lengths and distances. The sources are
 * lz4's doc/lz4_Block_format.md and snappy's format_description.txt.
 */
import { wasm } from '#foundation/base'
import { kept, KEPT_BYTES } from './kept.ts'

/**
 * Decodes the block `input[start, end)` into `output[outputStart, outputEnd)`, and returns where
 * its bytes end there. Returns -1 if the block is malformed or does not fit. It may overwrite the
 * 16 bytes that follow its own.
 */
type DecodeBlock = (start: number, end: number, outputStart: number, outputEnd: number) => number

interface BlockDecoders {
  /** The caller puts the compressed bytes here. */
  readonly input: Buffer
  readonly output: Buffer
  readonly lz4: DecodeBlock
  /** A block begins after its declared length. */
  readonly snappy: DecodeBlock
}

/** An lz4 block with a match ends in at least this many literal bytes. */
export const LZ4_LAST_LITERAL_BYTES = 5
/** No lz4 match begins closer than this to the end of the decoder's output buffer. */
export const LZ4_MATCH_MARGIN_BYTES = 12

/** Input and output are each followed by room for the last, whole step of a copy. */
const OUTPUT_AT = KEPT_BYTES + wasm.VECTOR_BYTES
let instantiate: (() => wasm.Instance<'lz4' | 'snappy'> | null) | undefined

/** Returns null where the runtime cannot run the decoders. */
export const blockDecoders = kept((): BlockDecoders | null => {
  instantiate ??= wasm.program({ lz4: routine(lz4()), snappy: routine(snappy()) }, 2 * OUTPUT_AT)
  const instance = instantiate()
  if (instance === null) return null
  const { memory, routines } = instance
  return {
    input: memory.subarray(0, KEPT_BYTES),
    output: memory.subarray(OUTPUT_AT, OUTPUT_AT + KEPT_BYTES),
    lz4: routines.lz4,
    snappy: routines.snappy,
  }
})

// Destructuring would make the bundler build the namespace, with a helper file that each program loads.
const [add, and, doWhile, or, sub] = [wasm.add, wasm.and, wasm.doWhile, wasm.or, wasm.sub]
const [eq, ge, gt, lt] = [wasm.eq, wasm.ge, wasm.gt, wasm.lt]
const [leaveWith, set, when] = [wasm.leaveWith, wasm.set, wasm.when]
const [shiftLeft, shiftRight] = [wasm.shiftLeft, wasm.shiftRight]
const [load8, load16, load32, store8] = [wasm.load8, wasm.load16, wasm.load32, wasm.store8]
const [loadVectorAt, storeVectorAt] = [wasm.loadVectorAt, wasm.storeVectorAt]
const VECTOR_BYTES = wasm.VECTOR_BYTES
type Code = wasm.Code

const PARAMETERS = ['input', 'inputEnd', 'outputStart', 'outputEnd'] as const
const VARIABLES = [...PARAMETERS, 'output', 'tag', 'length', 'distance', 'at'] as const
const { input, inputEnd, outputStart, outputEnd, output, tag, length, distance, at } =
  wasm.variables(...VARIABLES)

function routine(steps: Code[]): wasm.Routine {
  return {
    parameterCount: PARAMETERS.length,
    variableCount: VARIABLES.length,
    body: [
      increase(outputStart, OUTPUT_AT),
      increase(outputEnd, OUTPUT_AT),
      set(output, outputStart),
      ...steps,
      sub(output, OUTPUT_AT),
    ],
  }
}

/** A tag holds the lengths of a literal and of the match after it. The last literal has no match. */
function lz4(): Code[] {
  const lengthFrom = (fourBits: Code): Code[] => [
    set(length, fourBits),
    when(eq(length, 15), [
      doWhile([failIf(ge(input, inputEnd)), ...read(at, 1), increase(length, at)], eq(at, 255)),
    ]),
  ]
  const sequence = [
    failIf(ge(input, inputEnd)),
    ...read(tag, 1),
    ...lengthFrom(shiftRight(tag, 4)),
    ...copyLiteral(),
    when(eq(input, inputEnd), [
      failIf(and(lt(length, LZ4_LAST_LITERAL_BYTES), gt(sub(output, length), outputStart))),
      leaveWith(sub(output, OUTPUT_AT)),
    ]),
    failIf(gt(add(output, LZ4_MATCH_MARGIN_BYTES), outputEnd)),
    ...read(distance, 2),
    ...lengthFrom(and(tag, 15)),
    increase(length, 4),
    ...copyMatch(),
  ]
  return [doWhile(sequence, 1)]
}

/** The two low bits of a tag tell a literal from the three forms of a match. */
function snappy(): Code[] {
  const literal = [
    // Lengths of 61 to 63 say that one to three bytes hold the real length. No block needs four.
    when(gt(length, 60), [
      failIf(or(eq(length, 64), gt(add(input, 4), inputEnd))),
      set(at, sub(length, 60)),
      set(length, add(and(load32(input), sub(shiftLeft(1, shiftLeft(at, 3)), 1)), 1)),
      increase(input, at),
    ]),
    ...copyLiteral(),
  ]
  const nearMatch = [
    set(length, add(and(shiftRight(tag, 2), 7), 4)),
    ...read(distance, 1),
    increase(distance, shiftLeft(shiftRight(tag, 5), 8)),
  ]
  const farMatch = when(eq(and(tag, 3), 2), read(distance, 2), read(distance, 4))
  const match = [when(eq(and(tag, 3), 1), nearMatch, [farMatch]), ...copyMatch()]
  const element = [
    ...read(tag, 1),
    set(length, add(shiftRight(tag, 2), 1)),
    when(and(tag, 3), match, literal),
  ]
  return [doWhile(element, lt(input, inputEnd)), failIf(gt(input, inputEnd))]
}

function copyLiteral(): Code[] {
  return [
    failIf(gt(add(input, length), inputEnd)),
    failIf(gt(add(output, length), outputEnd)),
    ...copy(input, VECTOR_BYTES),
    increase(input, length),
    increase(output, length),
  ]
}

function copyMatch(): Code[] {
  const source = sub(output, distance)
  return [
    // A distance of 0 wraps around, and fails too.
    failIf(ge(sub(distance, 1), sub(output, outputStart))),
    failIf(gt(add(output, length), outputEnd)),
    // A match may repeat bytes that it writes itself.
    when(ge(distance, VECTOR_BYTES), copy(source, VECTOR_BYTES), copy(source, 1)),
    increase(output, length),
  ]
}

/** Copies `length` bytes to `output`, rounded up to whole steps. */
function copy(source: Code, stepBytes: number): Code[] {
  const [load, store] = stepBytes === 1 ? [load8, store8] : [loadVectorAt(0), storeVectorAt(0)]
  const step = store(add(output, at), load(add(source, at)))
  // Most copies end after their first step, and then never enter the loop.
  return [
    store(output, load(source)),
    when(gt(length, stepBytes), [
      set(at, stepBytes),
      doWhile([step, increase(at, stepBytes)], lt(at, length)),
    ]),
  ]
}

/** May read a few bytes past the input. The next check of `input` notices that. */
function read(variable: Code, sizeBytes: 1 | 2 | 4): Code[] {
  const load = { 1: load8, 2: load16, 4: load32 }[sizeBytes]
  return [set(variable, load(input)), increase(input, sizeBytes)]
}

function increase(variable: Code, amount: wasm.Value): Code {
  return set(variable, add(variable, amount))
}

function failIf(condition: Code): Code {
  return when(condition, [leaveWith(-1)])
}

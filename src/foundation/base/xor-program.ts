/** A WebAssembly program of one loop, which XORs 16 bytes at a time. */
import {
  add,
  doWhile,
  loadVectorAt,
  lt,
  program,
  set,
  storeVectorAt,
  variables,
  VECTOR_BYTES,
  xorVectors,
} from './wasm.ts'
import type { Code } from './wasm.ts'

export interface XorProgram {
  readonly memory: Buffer
  /**
   * For each `i` from 0 up, XORs `memory[source + tap + i]` of all taps into `memory[target + i]`.
   * It works in steps of {@link STEP_BYTES}, so it may pass `sizeBytes` by less than a step.
   */
  readonly xor: (target: number, source: number, sizeBytes: number) => void
}

export const STEP_BYTES = 4 * VECTOR_BYTES

/** Returns null where the runtime has no WebAssembly, no vector instructions or no address space. */
export function loadXorProgram(taps: readonly number[], memoryBytes: number): XorProgram | null {
  const xor = { parameterCount: 3, variableCount: 4, body: bodyOf(taps) }
  const instance = program({ xor }, memoryBytes)()
  return instance && { memory: instance.memory, xor: instance.routines.xor }
}

function bodyOf(taps: readonly number[]): Code[] {
  const { target, source, sizeBytes, end } = variables('target', 'source', 'sizeBytes', 'end')
  const step: Code[] = []
  for (let at = 0; at < STEP_BYTES; at += VECTOR_BYTES) {
    let sum = loadVectorAt(at)(target)
    for (const tap of taps) sum = xorVectors(sum, loadVectorAt(tap + at)(source))
    step.push(storeVectorAt(at)(target, sum))
  }
  step.push(set(target, add(target, STEP_BYTES)), set(source, add(source, STEP_BYTES)))
  return [set(end, add(target, sizeBytes)), doWhile(step, lt(target, end)), end]
}

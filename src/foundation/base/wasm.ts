/**
 * A small assembler that builds WebAssembly modules at run time, for loops that move 16 bytes at a
 * time. JavaScript has no such instruction. This way the sources need no compiler and hold no
 * binary file. The codes are those of the WebAssembly Core Specification 2.0, "Binary Format".
 *
 * All variables are integers of 32 bits, and comparisons take them as unsigned.
 */

/** An expression or a statement. The machine has a stack: operands come before their operation. */
export type Code = readonly number[]
/** A number stands for itself. */
export type Value = Code | number

export interface Routine {
  /** The first variables are the parameters. The others begin as 0. */
  readonly parameterCount: number
  readonly variableCount: number
  /** Its last expression is the result. */
  readonly body: readonly Code[]
}

export interface Instance<Name extends string> {
  readonly memory: Buffer
  readonly routines: Readonly<Record<Name, (...parameters: number[]) => number>>
}

export const VECTOR_BYTES = 16
const PAGE_BYTES = 64 * 1024
const MAGIC_AND_VERSION = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0]
const SECTION = { types: 1, functions: 3, memories: 5, exports: 7, code: 10 }
const EXPORT = { function: 0, memory: 2 }
const TYPE = { none: 0x40, function: 0x60, i32: 0x7f }
const CONTROL = { loop: 0x03, if: 0x04, else: 0x05, end: 0x0b, brIf: 0x0d, return: 0x0f }
const OP = { get: 0x20, set: 0x21, const: 0x41 }
/** Every access to the memory names an alignment, and an offset that is added to its position. */
const ANY_ALIGNMENT = 0
const ANYWHERE = [ANY_ALIGNMENT, 0]

/** An operation that takes its operands from the stack. */
function operation(...code: Code): (...operands: Value[]) => Code {
  return (...operands) => [...operands.flatMap(codeOf), ...code]
}

export const eq = operation(0x46)
export const lt = operation(0x49)
export const gt = operation(0x4b)
export const ge = operation(0x4f)
export const add = operation(0x6a)
export const sub = operation(0x6b)
export const and = operation(0x71)
export const or = operation(0x72)
export const shiftLeft = operation(0x74)
export const shiftRight = operation(0x76)
/** Loads are little-endian. */
export const load8 = operation(0x2d, ...ANYWHERE)
export const load16 = operation(0x2f, ...ANYWHERE)
export const load32 = operation(0x28, ...ANYWHERE)
export const loadVectorAt = (offset: number) =>
  operation(0xfd, 0x00, ANY_ALIGNMENT, ...integer(offset))
/** Stores take the position, then the value. */
export const store8 = operation(0x3a, ...ANYWHERE)
export const storeVectorAt = (offset: number) =>
  operation(0xfd, 0x0b, ANY_ALIGNMENT, ...integer(offset))
export const xorVectors = operation(0xfd, 0x51)
export const leaveWith = operation(CONTROL.return)

/** Gives each name the next variable of a routine. */
export function variables<const Name extends string>(...names: Name[]): Record<Name, Code> {
  const entries = names.map((name, index) => [name, [OP.get, index]])
  return Object.fromEntries(entries) as Record<Name, Code>
}

/** @param variable one of {@link variables} */
export function set(variable: Code, value: Value): Code {
  return [...codeOf(value), OP.set, ...variable.slice(1)]
}

export function when(condition: Code, yes: readonly Code[], no: readonly Code[] = []): Code {
  return [
    ...condition,
    CONTROL.if,
    TYPE.none,
    ...yes.flat(),
    CONTROL.else,
    ...no.flat(),
    CONTROL.end,
  ]
}

export function doWhile(body: readonly Code[], condition: Value): Code {
  return [
    CONTROL.loop,
    TYPE.none,
    ...body.flat(),
    ...codeOf(condition),
    CONTROL.brIf,
    0,
    CONTROL.end,
  ]
}

/** TypeScript declares this global only together with those of a browser. */
declare const WebAssembly: {
  Module: new (code: Uint8Array) => object
  Instance: new (module: object) => { exports: { memory: { buffer: ArrayBuffer } } }
}

/**
 * Returns a function that makes an instance, each with a memory of its own. That function returns
 * null where the runtime has no WebAssembly, no vector instructions or no address space.
 */
export function program<Name extends string>(
  routines: Readonly<Record<Name, Routine>>,
  memoryBytes: number,
): () => Instance<Name> | null {
  let compiled: object | undefined
  return () => {
    try {
      compiled ??= new WebAssembly.Module(moduleOf(routines, Math.ceil(memoryBytes / PAGE_BYTES)))
      const { exports } = new WebAssembly.Instance(compiled)
      return {
        memory: Buffer.from(exports.memory.buffer),
        routines: exports as unknown as Instance<Name>['routines'],
      }
    } catch {
      return null
    }
  }
}

/** A module that exports its memory and its routines. */
function moduleOf(routines: Readonly<Record<string, Routine>>, pageCount: number): Uint8Array {
  const section = (id: number, entries: Code[]): Code => [
    id,
    ...counted([entries.length, ...entries.flat()]),
  ]
  const exported = (name: string, kind: number, index: number): Code =>
    counted([...Buffer.from(name)]).concat(kind, index)
  const all = Object.values(routines)
  const names = Object.keys(routines).map((name, index) => exported(name, EXPORT.function, index))
  const typeIndexes = all.map((_, index) => [index])
  const noMaximum = 0
  return Uint8Array.from([
    ...MAGIC_AND_VERSION,
    ...section(SECTION.types, all.map(typeOf)),
    ...section(SECTION.functions, typeIndexes),
    ...section(SECTION.memories, [[noMaximum, ...integer(pageCount)]]),
    ...section(SECTION.exports, [exported('memory', EXPORT.memory, 0), ...names]),
    ...section(SECTION.code, all.map(bodyOf)),
  ])
}

function typeOf({ parameterCount }: Routine): Code {
  const parameters = Array.from({ length: parameterCount }, () => TYPE.i32)
  return [TYPE.function, ...counted(parameters), ...counted([TYPE.i32])]
}

function bodyOf({ parameterCount, variableCount, body }: Routine): Code {
  const oneGroupOfVariables = [1, variableCount - parameterCount, TYPE.i32]
  return counted([...oneGroupOfVariables, ...body.flat(), CONTROL.end])
}

function codeOf(value: Value): Code {
  return typeof value === 'number' ? [OP.const, ...integer(value)] : value
}

function counted(bytes: Code): Code {
  return [...integer(bytes.length), ...bytes]
}

/** Signed LEB128. That of a number from 0 up may be read as unsigned too. */
function integer(value: number): Code {
  const isLast = value >= -0x40 && value < 0x40
  return isLast ? [value & 0x7f] : [0x80 | (value & 0x7f), ...integer(value >> 7)]
}

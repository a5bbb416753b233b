/**
 * The default format of snapshots: the text of `JSON.stringify`, checked and written in steps.
 *
 * If some objects have no prototype, or have data as their prototype, a line comes first:
 * `#prototypes [[3,null],[7,"__proto__"]]`. Each pair has the index of an object (objects and
 * arrays are counted in the order of the text), and either null for no prototype or the extra key
 * under which the object's prototype is stored.
 */
import { classOf, isOfClass, isRootPrototype, located, refusedPrimitive } from '#foundation/base'
import type { EncodingLoss } from './find-loss.ts'
import { isEntry, isGetter, leftOutOf, refusal } from './json-values.ts'
import type { Path } from './json-values.ts'

/** The longest string of a 64-bit V8. `JSON.parse` needs the whole text in one. */
export const JSON_BYTES_MAX = 536_870_888
const PROTOTYPES_PREFIX = '#prototypes '
const VALUES_PER_STEP = 2_000
/** So many characters of a string cost about as much as one value. */
const CHARACTERS_PER_VALUE = 64
/**
 * Calling `leftOutOf` on each object would triple the cost of a snapshot. So it checks the first so
 * many values, and after them only a sample of the objects.
 */
const INSPECTED_VALUES = 50_000
const SAMPLE_INTERVAL = 101
/** A Set holds at most 2^24 entries. */
const SET_SIZE_MAX = 2 ** 23
const DECODE_CHUNK_BYTES = 64 * 1024 * 1024
/** Comparing a value is so many times cheaper than writing it. */
const COMPARED_STEPS = 4
/** In the list of visited values, marks the end of an object's or array's children. */
const END = Symbol('end')

type Container = Record<string, unknown>
type Prototypes = Array<[objectIndex: number, key: string | null]>

/** An object or array whose children are being visited. */
interface Level {
  container: Container
  /** Null for an array. */
  readonly keys: readonly string[] | null
  readonly length: number
  readonly prototypeKey: string | null
  visitedEnd: number
  writtenEnd: number
  separator: '' | ','
}

/**
 * Walks the state depth first to check it. After each step it writes what it has visited, and hands
 * every subtree that is complete to `JSON.stringify`.
 *
 * A program may break the rules and change the state between two steps. A text that mixes two states
 * can lack entries that both have, so {@link hasChanged} walks the state once more.
 */
export class JsonStateWriter {
  /** What a decoded copy will lack, as `findLoss` would name it. */
  loss: EncodingLoss | null = null
  sizeBytes = 0
  readonly #state: object
  /** The values that each step has met, in order. */
  readonly #visited: unknown[][] = []
  readonly #chunks: Buffer[] = []
  #text = ''
  readonly #levels: Level[] = []
  /** The levels below this depth have their opening bracket in the text. */
  #openDepth = 0
  readonly #fullSets: Set<object>[] = []
  #seen = new Set<object>()
  #objectCount = 0
  #inspectedCount = 0
  readonly #prototypes: Prototypes = []

  /** Throws as {@link step} does. */
  constructor(state: object) {
    const [polluted] = Object.keys(Object.prototype)
    if (polluted !== undefined) this.#noteLoss(`property '${polluted}' of Object.prototype`, false)
    this.#state = state
    this.#enter(state)
  }

  /** Returns true if more steps are needed. Throws TypeError for a value that JSON cannot hold. */
  step(): boolean {
    const levels = this.#levels
    const visited: unknown[] = []
    this.#visited.push(visited)
    for (let cost = 0; cost < VALUES_PER_STEP && levels.length > 0; cost++) {
      const level = levels[levels.length - 1] as Level
      if (level.visitedEnd === level.length) {
        this.#leave(level)
        visited.push(END)
        continue
      }
      const value = childOf(level, level.visitedEnd++)
      visited.push(value)
      const key = level.keys?.[level.visitedEnd - 1]
      if (key !== undefined && key !== level.prototypeKey && isGetter(level.container, key))
        this.#noteLoss('getter', true)
      if (typeof value === 'string') cost += Math.floor(value.length / CHARACTERS_PER_VALUE)
      else if (typeof value === 'object' && value !== null) this.#enter(value)
      else this.#checkPrimitive(value, level)
    }
    this.#writeVisited()
    this.#chunks.push(this.#counted(this.#text))
    this.#text = ''
    return levels.length > 0
  }

  /** After the last step: true if the state is not what the steps have met. Yields between its own. */
  *hasChanged(): Generator<void, boolean> {
    if (this.#visited.length === 1) return false
    const levels = [levelOf(this.#state)]
    for (const [index, values] of this.#visited.entries()) {
      if (!comeNext(values, levels)) return true
      if ((index + 1) % COMPARED_STEPS === 0) yield
    }
    return false
  }

  /** After the last step: the parts of the snapshot, in order. */
  finish(): Buffer[] {
    if (this.#prototypes.length === 0) return this.#chunks
    const line = `${PROTOTYPES_PREFIX}${JSON.stringify(this.#prototypes)}\n`
    return [this.#counted(line), ...this.#chunks]
  }

  #counted(text: string): Buffer {
    const bytes = Buffer.from(text)
    this.sizeBytes += bytes.length
    return bytes
  }

  #checkPrimitive(value: unknown, parent: Level): void {
    if (value === undefined && parent.keys !== null) return
    const kind = refusedPrimitive(value)
    if (kind !== null) throw refusal(kind, this.#path())
  }

  #enter(value: object): void {
    this.#checkUnshared(value)
    const level = levelOf(value)
    const { keys, length, prototypeKey } = level
    if (keys !== null) this.#notePrototype(value, prototypeKey)
    else if (classOf(value) !== 'Array') this.#noteLoss(classOf(value), true)
    const isSampled = this.#objectCount++ % SAMPLE_INTERVAL === 0
    const isDue =
      (isSampled || this.#inspectedCount < INSPECTED_VALUES) && length <= VALUES_PER_STEP
    // An array's named entries are data, so no sample will do. Its values are far cheaper than its keys.
    if (isDue || (keys === null && Object.values(value).length > length)) {
      this.#inspectedCount += length + 1
      for (const key of leftOutOf(value)) {
        const kind = isGetter(value, key) ? 'getter' : 'property'
        this.#noteLoss(`${kind} '${String(key)}'`, kind === 'getter' || isEntry(value, key))
      }
    }
    this.#levels.push(level)
    // The root, and an object whose prototype must be stored, are written piece by piece: the root
    // has no parent that writes it, and `JSON.stringify` would leave the prototype out.
    if (this.#levels.length === 1 || prototypeKey !== null) this.#writeVisited()
  }

  /**
   * Refuses a second reference to one object. JSON would restore two objects, so after a restart a
   * change would show through only one of the references.
   */
  #checkUnshared(value: object): void {
    const { size } = this.#seen
    let isShared = this.#seen.add(value).size === size
    for (const set of this.#fullSets) isShared ||= set.has(value)
    if (isShared) throw refusal('second reference to an object', this.#path())
    if (size + 1 < SET_SIZE_MAX) return
    this.#fullSets.push(this.#seen)
    this.#seen = new Set()
  }

  #notePrototype(value: object, key: string | null): void {
    const prototype = Reflect.getPrototypeOf(value)
    if (prototype !== null && key === null) {
      // A prototype that has none itself passes for that of another realm.
      const isObject = prototype === Object.prototype || classOf(value) === 'Object'
      return isObject ? undefined : this.#noteLoss(classOf(value), isOfClass(prototype))
    }
    if (prototype !== null && isOfClass(prototype)) throw refusal(classOf(value), this.#path())
    this.#prototypes.push([this.#objectCount, key])
  }

  #leave(level: Level): void {
    if (this.#levels.length === this.#openDepth) {
      this.#writeChildren(level, level.length)
      this.#text += level.keys === null ? ']' : '}'
      this.#openDepth -= 1
    }
    this.#levels.pop()
  }

  #writeVisited(): void {
    for (const level of this.#levels.slice(this.#openDepth)) {
      const parent = this.#levels[this.#openDepth++ - 1]
      if (parent !== undefined) {
        this.#writeChildren(parent, parent.visitedEnd - 1)
        this.#text += beginChild(parent, parent.writtenEnd++)
      }
      this.#text += level.keys === null ? '[' : '{'
      // The second walk may miss a change of order that comes and goes, such as that of `reverse`.
      if (level.keys === null) level.container = Array.from(level.container as never) as never
    }
    const deepest = this.#levels.at(-1)
    if (deepest !== undefined) this.#writeChildren(deepest, deepest.visitedEnd)
  }

  #writeChildren(level: Level, end: number): void {
    const start = level.writtenEnd
    level.writtenEnd = end
    const items: unknown[] = []
    for (let index = start; index < end; index++) {
      const value = childOf(level, index)
      if (level.keys === null) items.push(value)
      else if (value !== undefined) this.#text += beginChild(level, index) + JSON.stringify(value)
    }
    if (items.length > 0)
      this.#text += beginChild(level, start) + JSON.stringify(items).slice(1, -1)
  }

  #noteLoss(kind: string, isRefused: boolean): void {
    if (this.loss === null || (isRefused && !this.loss.isRefused))
      this.loss = { what: located(kind, this.#path()), isRefused }
  }

  #path(): Path {
    return this.#levels.map(({ keys, visitedEnd }) => keys?.[visitedEnd - 1] ?? visitedEnd - 1)
  }
}

function levelOf(value: object): Level {
  const keys = Array.isArray(value) ? null : Object.keys(value)
  const prototypeKey = keys === null ? null : prototypeKeyOf(value)
  if (prototypeKey !== null) keys?.push(prototypeKey)
  const { length } = keys ?? (value as unknown[])
  const container = value as Container
  return { container, keys, length, prototypeKey, visitedEnd: 0, writtenEnd: 0, separator: '' }
}

/** The key under which the prototype is to be written; null if it needs none. */
function prototypeKeyOf(value: object): string | null {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null || isRootPrototype(prototype)) return null
  let key = '__proto__'
  while (Object.hasOwn(value, key)) key += '_'
  return key
}

/**
 * Continues the walk that `levels` describes. Returns true if it meets exactly these values, in
 * this order.
 */
function comeNext(values: readonly unknown[], levels: Level[]): boolean {
  for (const expected of values) {
    const level = levels[levels.length - 1] as Level
    const value = level.visitedEnd === level.length ? END : childOf(level, level.visitedEnd++)
    if (!Object.is(value, expected)) return false
    if (value === END) levels.pop()
    else if (typeof value === 'object' && value !== null) levels.push(levelOf(value))
  }
  return true
}

function childOf({ container, keys, prototypeKey }: Level, index: number): unknown {
  if (keys === null) return container[index]
  const key = keys[index] as string
  return key === prototypeKey ? Reflect.getPrototypeOf(container) : container[key]
}

/** The text before a child's value. */
function beginChild(level: Level, index: number): string {
  const { separator, keys } = level
  level.separator = ','
  return keys === null ? separator : `${separator}${JSON.stringify(keys[index])}:`
}

export function decodeJsonState(bytes: Buffer): unknown {
  if (bytes.toString('latin1', 0, PROTOTYPES_PREFIX.length) !== PROTOTYPES_PREFIX)
    return parse(bytes)
  const lineEnd = bytes.indexOf('\n')
  const prototypeKeys = new Map(
    parse(bytes.subarray(PROTOTYPES_PREFIX.length, lineEnd)) as Prototypes,
  )
  const state = parse(bytes.subarray(lineEnd + 1))
  const unvisited = [state as Container]
  for (let index = 0; prototypeKeys.size > 0; index++) {
    const container = unvisited.pop() as Container
    for (const child of Object.values(container).toReversed())
      if (typeof child === 'object' && child !== null) unvisited.push(child as Container)
    const key = prototypeKeys.get(index)
    if (key === undefined) continue
    prototypeKeys.delete(index)
    Object.setPrototypeOf(container, key === null ? null : (container[key] as object))
    if (key !== null) Reflect.deleteProperty(container, key)
  }
  return state
}

/**
 * Highwater 0.3 has stored texts with more bytes than the limit, but fewer characters. Bun cannot
 * decode these in one call.
 */
function parse(bytes: Buffer): unknown {
  if (bytes.length <= JSON_BYTES_MAX) return JSON.parse(bytes.toString())
  const decoder = new TextDecoder()
  let text = ''
  for (let start = 0; start < bytes.length; start += DECODE_CHUNK_BYTES)
    text += decoder.decode(bytes.subarray(start, start + DECODE_CHUNK_BYTES), { stream: true })
  return JSON.parse(text)
}

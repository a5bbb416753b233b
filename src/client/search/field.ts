/**
 * Finds a field in JSON by a dotted path, such as `customer.id`. Pure.
 *
 * - In an array, any item will do: `lines.sku`. An index names one: `lines.0.sku`.
 * - The wrapper of an Avro union may be left out: `note` and `note.string` are the same.
 * - A name may have dots in it.
 */
import { partOf } from './avro-shape.ts'
import type { Shape } from './avro-shape.ts'
import { equalTo } from './text.ts'

/** What is left of a path after a name. Null if the path does not begin with that name. */
function pathAfter(path: string, name: string): string | null {
  if (path === name) return ''
  return path[name.length] === '.' && path.startsWith(name) ? path.slice(name.length + 1) : null
}

/** Every value that the path leads to. An array stands for its items. */
export function valuesAt(value: unknown, path: string, shape: Shape | undefined): unknown[] {
  if (typeof value !== 'object' || value === null) return path === '' ? [value] : []
  const isPassed = Array.isArray(value) || shape?.kind === 'union'
  if (path === '' && !isPassed) return [value]
  const found: unknown[][] = []
  for (const name of Object.keys(value)) {
    const rest = path === '' ? null : pathAfter(path, name)
    const item = (value as Record<string, unknown>)[name]
    if (rest !== null) found.push(valuesAt(item, rest, partOf(shape, name)))
    if (isPassed) found.push(valuesAt(item, path, partOf(shape, name)))
  }
  return found.flat()
}

/** The kinds of all that `valuesAt` may find at the path. */
export function kindsAt(shape: Shape, path: string): Array<Shape['kind']> {
  if ('parts' in shape) {
    return [...shape.parts].flatMap(([name, part]) => {
      const rest = pathAfter(path, name)
      const passed = shape.kind === 'union' ? kindsAt(part, path) : []
      return rest === null ? passed : [...passed, ...kindsAt(part, rest)]
    })
  }
  if (!('item' in shape)) return path === '' ? [shape.kind] : []
  if (path === '') return shape.kind === 'map' ? [] : kindsAt(shape.item, '')
  // An index takes one step of the path or none, and the key of a map any number.
  const steps = path.split('.')
  const rests = steps.map((_, index) => steps.slice(index + 1).join('.'))
  const tried = shape.kind === 'map' ? rests : /^\d+(\.|$)/.test(path) ? [path, rests[0]] : [path]
  return tried.flatMap((rest = '') => kindsAt(shape.item, rest))
}

/** JSON, with the text that it was parsed from. */
export interface Document {
  readonly json: string
  readonly root: unknown
  readonly shape: Shape | undefined
}

/** Null if the text is not JSON. */
export function documentOf(json: string, shape?: Shape): Document | null {
  // Most other text fails here, which costs far less than an exception.
  if (!/^\s*[-\d"[{tfn]/.test(json)) return null
  try {
    return { json, root: JSON.parse(json), shape }
  } catch {
    return null
  }
}

/** One spelling for each number, without rounding: `1.50` and `15e-1` give the same. Null for other text. */
function exactly(text: string): string | null {
  const [, sign, whole, fraction = '', exponent = 0] =
    /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  if (whole === undefined) return null
  const digits = (whole + fraction).replace(/^0+/, '')
  let length = digits.length
  while (digits[length - 1] === '0') length--
  const magnitude = Number(exponent) + digits.length - fraction.length
  return length === 0 ? '0' : `${sign}0.${digits.slice(0, length)}e${magnitude}`
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi

/**
 * Tells whether one of the values at a path is the wanted one. Text is compared whole, and a number
 * by its value. Without a wanted value, all but null will do.
 */
export function fieldTest(
  path: string,
  wanted: string | undefined,
  ignoresCase?: boolean,
): (document: Document, values: readonly unknown[]) => boolean {
  if (wanted === undefined) return (_, values) => values.some((it) => it !== null)
  const isWanted = equalTo(wanted, ignoresCase)
  const isWord = (value: unknown): boolean =>
    typeof value === 'string'
      ? isWanted(value)
      : (value === null || typeof value === 'boolean') && isWanted(`${value}`)
  const exact = exactly(wanted)
  const rounded = exact === null ? NaN : Number(wanted)
  return ({ json, shape }, values) => {
    if (values.some(isWord)) return true
    if (!values.includes(rounded)) return false
    // JSON.parse keeps 53 bits. So look again, without the numbers that only round to the wanted one.
    const strict = json.replaceAll(STRING_OR_NUMBER, (token) =>
      token[0] === '"' || exactly(token) === exact ? token : 'null',
    )
    return valuesAt(JSON.parse(strict), path, shape).includes(rounded)
  }
}

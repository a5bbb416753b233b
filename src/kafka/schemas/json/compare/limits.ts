/**
 * Compares the bounds (`maxLength`, `minimum` and the like), `multipleOf`, `pattern`,
 * `uniqueItems`, `enum` and `const` of two JSON Schemas. Reports an incompatibility where the
 * reader's schema may reject a value that the writer's allows.
 */
import { JsonNumber } from '../../json-text.ts'
import type { Json, JsonArray, JsonObject } from '../../json-text.ts'
import { excerpt } from '../excerpt.ts'
import { compareDecimals, decimalOf, isMultiple } from './decimal.ts'
import type { Finding, Judge } from './rule.ts'
import { allowed, changed, demanded, listed, replaced, setting } from './wording.ts'

interface Limit {
  /** Null if the reader's value accepts all that the writer's does. Else the end of the kind's name. */
  readonly change: (written: Json, read: Json) => string | null
  /** What passes beside the old value: in a new reader, and in a new writer. */
  readonly leeway: readonly [backward: string, forward: string]
}

const order = (written: Json, read: Json): number =>
  compareDecimals(decimalOf(written as JsonNumber), decimalOf(read as JsonNumber))
const divides = (divisor: Json, number: Json): boolean =>
  isMultiple(decimalOf(number as JsonNumber), decimalOf(divisor as JsonNumber))

const UPPER: Limit = {
  change: (written, read) => (order(written, read) > 0 ? 'DECREASED' : null),
  leeway: [' or more', ' or less'],
}
const LOWER: Limit = {
  change: (written, read) => (order(written, read) < 0 ? 'INCREASED' : null),
  leeway: [' or less', ' or more'],
}
const DIVISOR: Limit = {
  change(written, read) {
    if (divides(read, written)) return null
    return divides(written, read) ? 'EXPANDED' : 'CHANGED'
  },
  leeway: [' or a divisor of it', ' or a multiple of it'],
}
const EXACT: Limit = {
  change: (written, read) => (written === read ? null : 'CHANGED'),
  leeway: ['', ''],
}

const LIMITS = {
  string: { maxLength: UPPER, minLength: LOWER, pattern: EXACT },
  number: {
    maximum: UPPER,
    minimum: LOWER,
    exclusiveMaximum: UPPER,
    exclusiveMinimum: LOWER,
    multipleOf: DIVISOR,
  },
  object: { maxProperties: UPPER, minProperties: LOWER },
  array: {
    maxItems: UPPER,
    minItems: LOWER,
    uniqueItems: EXACT,
    maxContains: UPPER,
    minContains: LOWER,
  },
}

const CHARACTERS_PER_STEP = 16

export function* compareLimits(
  judge: Judge,
  type: keyof typeof LIMITS,
  writer: JsonObject,
  reader: JsonObject,
): Generator<Finding> {
  for (const [keyword, limit] of Object.entries(LIMITS[type])) {
    const read = valueOf(reader, keyword, limit)
    if (read === null) continue
    const written = valueOf(writer, keyword, limit)
    judge.effort.spend(Math.ceil((lengthOf(written) + lengthOf(read)) / CHARACTERS_PER_STEP))
    const change = written === null ? 'ADDED' : limit.change(written, read)
    if (change === null) continue
    yield {
      kind: `${keyword.replace(/[A-Z]/, '_$&').toUpperCase()}_${change}`,
      words() {
        if (written === null) return demanded(judge, setting(keyword, read))
        const [from, to] = [excerpt(written), excerpt(read)]
        const [looser, tighter] = limit.leeway
        return changed(judge, {
          backward: [
            `changes "${keyword}" from ${from} to ${to}`,
            `Set "${keyword}" to ${from}${looser}, or remove it`,
          ],
          forward: [
            `changes "${keyword}" from ${to} to ${from}`,
            `Set "${keyword}" to ${to}${tighter}`,
          ],
        })
      },
    }
  }
}

/** Null if it sets no limit. Confluent also ignores draft 4's `"exclusiveMaximum": true`. */
function valueOf(keywords: JsonObject, keyword: string, limit: Limit): Json {
  const value = keywords.get(keyword)
  if (limit === EXACT) return value === true || typeof value === 'string' ? value : null
  return value instanceof JsonNumber ? value : null
}

function lengthOf(value: Json): number {
  if (value instanceof JsonNumber) return value.text.length
  return typeof value === 'string' ? value.length : 0
}

export function* compareValues(
  judge: Judge,
  keyword: 'enum' | 'const',
  written: JsonArray,
  read: JsonArray,
): Generator<Finding> {
  judge.effort.spend(written.length + read.length)
  const lacking = (some: JsonArray, others: JsonArray): Json[] => {
    const ids = new Set(others.map((value) => judge.values.of(value)))
    return some.filter((value) => !ids.has(judge.values.of(value)))
  }
  const refused = lacking(written, read)
  if (refused.length === 0) return
  yield {
    kind: lacking(read, written).length === 0 ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED',
    words: () =>
      keyword === 'const'
        ? replaced(judge, `"const": ${listed(written)}`, `"const": ${listed(read)}`)
        : allowed(judge, `the enum value${refused.length > 1 ? 's' : ''} ${listed(refused)}`),
  }
}

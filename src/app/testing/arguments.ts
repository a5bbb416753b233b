/** Checks arguments at run time. Many tests are JavaScript, and an ignored typo would let them pass. */
import { inspect } from 'node:util'
import { optionsProblem, parseDuration } from '#foundation/base'
import type { Duration } from './api/cluster.ts'
import { TestClusterError } from './errors.ts'

export interface Rule {
  readonly wanted: string
  test(value: unknown): boolean
}

export const anything: Rule = { wanted: 'anything', test: () => true }
export const text: Rule = {
  wanted: 'a string that is not empty',
  test: (value) => typeof value === 'string' && value !== '',
}
export const object: Rule = {
  wanted: 'an object',
  test: (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
}
export const callable: Rule = { wanted: 'a function', test: (value) => typeof value === 'function' }
export const milliseconds: Rule = {
  wanted: 'a number of milliseconds',
  test: (value) => Number.isFinite(value) && (value as number) >= 0,
}
export const flag = oneOf(true, false)

export function integer(min: number, max = Infinity): Rule {
  return {
    wanted: `a whole number from ${min}${max === Infinity ? '' : ` to ${max}`}`,
    test: (value) => Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max,
  }
}

export function oneOf(...allowed: unknown[]): Rule {
  const wanted = allowed.map((value) => inspect(value)).join(' or ')
  return { wanted, test: (value) => allowed.includes(value) }
}

export function either(...rules: Rule[]): Rule {
  const wanted = rules.map((rule) => rule.wanted).join(', or ')
  return { wanted, test: (value) => rules.some((rule) => rule.test(value)) }
}

export function invalid(what: string, found: unknown, wanted: string): TestClusterError {
  const shown = inspect(found, { depth: 0, breakLength: Infinity, maxStringLength: 200 })
  const message = `Cannot use ${what}: found ${shown}, wanted ${wanted}`
  return new TestClusterError('INVALID_ARGUMENT', message)
}

export function check(what: string, value: unknown, rule: Rule): void {
  if (!rule.test(value)) throw invalid(what, value, rule.wanted)
}

/** Refuses unknown fields, and checks those that are not undefined. */
export function checkFields(
  what: string,
  fields: object,
  rules: Readonly<Record<string, Rule>>,
): void {
  if (!object.test(fields))
    throw invalid(what, fields, `an object: { ${Object.keys(rules).join(', ')} }`)
  const problem = optionsProblem(fields, rules)
  if (problem !== null)
    throw new TestClusterError('INVALID_ARGUMENT', `Cannot use ${what}: ${problem}`)
  for (const [name, rule] of Object.entries(rules)) {
    const value: unknown = Reflect.get(fields, name)
    if (value !== undefined) check(`'${name}' in ${what}`, value, rule)
  }
}

const DURATION_MS_MAX = 36_500 * 86_400_000

export function durationMs(duration: Duration): number {
  const ms = typeof duration === 'string' ? parseDuration(duration) : duration
  if (ms !== null && milliseconds.test(ms) && ms <= DURATION_MS_MAX) return ms
  const wanted = "milliseconds, or a text like '30 s', '5 minutes' or '8 days', up to 36500 days"
  throw invalid('the duration', duration, wanted)
}

/**
 * Validates the options of `startNode`. The node itself validates the settings, as it does under
 * `highwater start`.
 */
import { optionsProblem } from '#foundation/base'
import { workingDirectory } from '#foundation/io'
import type { NodeOptions } from './api.ts'
import { NodeError } from './errors.ts'
import type { Setup } from './link.ts'

type Rule = readonly [wanted: string, allows: (value: unknown) => boolean]

const isPath = (value: unknown): value is string => typeof value === 'string' && value.trim() !== ''
const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !(Symbol.iterator in value)
const isSetting = ([key, value]: [string, unknown]): boolean =>
  /^[^=\s]+$/.test(key) && ['string', 'number', 'boolean', 'undefined'].includes(typeof value)
const CALLBACK: Rule = ['a function', (value) => typeof value === 'function']

const RULES: Readonly<Record<keyof NodeOptions, Rule>> = {
  // `log.dirs` would read a comma as the end of one path.
  data: ['a path without a comma', (value) => isPath(value) && !value.includes(',')],
  config: ['the path of a file', isPath],
  settings: [
    'an object whose values are strings, numbers or booleans',
    (value) => isObject(value) && Object.entries(value).every(isSetting),
  ],
  shared: ['true or false', (value) => typeof value === 'boolean'],
  onLog: CALLBACK,
  onError: CALLBACK,
  signal: ['an AbortSignal', (value) => isObject(value) && 'aborted' in value],
}

/** Throws NodeError. It quotes no value, because one may be a secret. */
export function setupOf(options: NodeOptions): Setup {
  if (!isObject(options))
    throw invalid("with such options: wanted an object like { data: './data' }")
  const problem = optionsProblem(options, RULES)
  if (problem !== null) throw new NodeError('INVALID_CONFIG', `Cannot start a node: ${problem}`)
  for (const [name, [wanted, allows]] of Object.entries(RULES)) {
    const value: unknown = Reflect.get(options, name)
    if (value !== undefined && !allows(value)) {
      throw invalid(`with this value of ${name}: wanted ${wanted}`)
    }
  }
  const { data, config, settings = {}, onLog } = options
  const texts = Object.entries(settings).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}=${value}`,
  )
  return { data, config, settings: texts, cwd: workingDirectory(), wantsLog: onLog !== undefined }
}

export function invalid(problem: string): NodeError {
  return new NodeError('INVALID_CONFIG', `Cannot start a node ${problem}`)
}

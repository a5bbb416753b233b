/**
 * Validation rules for the options of a library (job queue or replicated log): helpers that build a
 * rule, and the rules for the connection options.
 */
import type { ConnectionOptions } from './types.ts'

export interface Rule {
  readonly expected: string
  isValid(value: unknown): boolean
}

export type Rules<Options> = { readonly [Key in keyof Options]-?: Rule }

export function integerBetween(min: number, max: number): Rule {
  return {
    expected: `a whole number from ${min} to ${max}`,
    isValid: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  }
}

export function ofType(type: 'boolean' | 'function' | 'string'): Rule {
  return { expected: `a ${type}`, isValid: (value) => typeof value === type }
}

function objectOf(expected: string, allows: (object: Record<string, unknown>) => boolean): Rule {
  return {
    expected,
    isValid: (value) => typeof value === 'object' && value !== null && allows({ ...value }),
  }
}

export const isText = (value: unknown): boolean => typeof value === 'string' && value !== ''

const pems = objectOf('true, or an object with ca, cert and key in PEM', (tls) =>
  Object.entries(tls).every(
    ([key, pem]) =>
      ['ca', 'cert', 'key'].includes(key) &&
      (pem === undefined || isText(pem) || pem instanceof Uint8Array),
  ),
)

export const CONNECTION_OPTIONS: Rules<ConnectionOptions> = {
  brokers: {
    expected: "one or more addresses such as 'localhost:9092'",
    isValid: (value) => [value].flat().length > 0 && [value].flat().every(isText),
  },
  tls: {
    expected: pems.expected,
    isValid: (value) => typeof value === 'boolean' || pems.isValid(value),
  },
  sasl: objectOf(
    'an object with mechanism, username and password',
    (sasl) =>
      Object.keys(sasl).length === 3 &&
      [sasl['mechanism'], sasl['username'], sasl['password']].every(isText),
  ),
  properties: objectOf('texts for security.protocol and the keys ssl.* and sasl.*', (properties) =>
    Object.entries(properties).every(
      ([key, text]) => /^(security\.protocol$|ssl\.|sasl\.)/.test(key) && typeof text === 'string',
    ),
  ),
}

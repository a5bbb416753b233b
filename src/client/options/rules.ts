/** Describes the values that a library's options may have. */
import type { ConnectionOptions } from './types.ts'

export interface Rule {
  readonly wanted: string
  allows(value: unknown): boolean
}

export type Rules<Options> = { readonly [Key in keyof Options]-?: Rule }

export function whole(min: number, max: number): Rule {
  return {
    wanted: `a whole number from ${min} to ${max}`,
    allows: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  }
}

export function ofType(type: 'boolean' | 'function' | 'string'): Rule {
  return { wanted: `a ${type}`, allows: (value) => typeof value === type }
}

function objectOf(wanted: string, allows: (object: Record<string, unknown>) => boolean): Rule {
  return {
    wanted,
    allows: (value) => typeof value === 'object' && value !== null && allows({ ...value }),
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
    wanted: "one or more addresses such as 'localhost:9092'",
    allows: (value) => [value].flat().length > 0 && [value].flat().every(isText),
  },
  tls: { wanted: pems.wanted, allows: (value) => typeof value === 'boolean' || pems.allows(value) },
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

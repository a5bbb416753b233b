import { expect, test } from 'vitest'
import { BrokerSettings } from '#kafka/metadata'
import { listenerRisks } from '#kafka/security/risks'
import { readPrincipalRules } from '#kafka/security/tls'
import { fromFile } from '#app/node'

const KEY = 'ssl.principal.mapping.rules'
const LISTENER = { name: 'SSL', host: '127.0.0.1', port: 9093, securityProtocol: 'SSL' } as const

test.each([
  [String.raw`RULE:.*CN[\\s]?=[\\s]?([a-zA-Z0-9.]*)?.*/$1/`, 'sr', []],
  [String.raw`RULE:.*CN[\s]?=[\s]?([a-zA-Z0-9.]*)?.*/$1/`, 'r', ['SSL has [s]']],
  [String.raw`RULE:CN=\\s*(\\w+),.*/$1/`, 'sr', []],
  [String.raw`RULE:CN=\s*([^,]+),.*/$1/`, 'r', ['SSL has s*']],
  [String.raw`RULE:CN=(\w+),.*/$1/`, null, ['SSL has w+']],
  [String.raw`RULE:CN=(srs?),O=[Yy]/$1/`, 'sr', []],
])('%s in a properties file maps CN=sr to %s, with the warnings %j', (rule, user, evidence) => {
  const { properties } = fromFile(`${KEY}=${rule}`)
  const settings = new BrokerSettings(properties)
  expect(readPrincipalRules(settings.get(KEY))('CN=sr,O=y')).toBe(user)
  const risks = listenerRisks([LISTENER], settings)
  expect(risks.flatMap((risk) => risk.evidence)).toEqual(evidence)
})

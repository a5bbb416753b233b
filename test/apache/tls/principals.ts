/** Compares our principals with those of `X500Principal` and `SslPrincipalMapper`. */
import { join } from 'node:path'
import * as fc from 'fast-check'
import { SecurityConfigError } from '#kafka/security'
import { readPrincipalRules } from '#kafka/security/tls'
import { Asn1 } from '../../../src/kafka/security/tls/asn1.ts'
import { ATTRIBUTES, encodeName } from '../../../src/kafka/security/tls/names.fixture.ts'
import type { Attribute } from '../../../src/kafka/security/tls/names.fixture.ts'
import { formatName } from '../../../src/kafka/security/tls/subject.ts'
import { expectEqual } from '../../clients/records.ts'
import { javaToolOk } from '../../harness/apache.ts'
import { byDepth, firstSeed } from '../../harness/depth.ts'

const RULES = String.raw`DEFAULT
RULE:^CN=(.*?),OU=.*$/$1/, RULE:^CN=(.*?),O=(.*)$/$1@$2/L ,DEFAULT
RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U
RULE:.*CN[\s]?=[\s]?([a-zA-Z0-9.]*)?.*/$1/L
RULE:(.*)/x$1/
RULE:(.+)=(.+)/$4-$12-$0/
RULE:CN=(\w+)|O=(\w+)/$1:$2/,DEFAULT
RULE:CN=.|CN=.*/one/
RULE:(?i)^cn\=([\w-.]+)\,?.*/\$$1\/\\/
RULE:^\QCN=\E(?<who>\p{L}+).*/${'${who}'}/
RULE:.*\/(.*)/$1/,,DEFAULT,
RULE:(.*)/$/
RULE:(.*)/$1/LU
RULE:(.*/$1/
RULE:.*/x
default`.split('\n')

function anyName(): fc.Arbitrary<Buffer> {
  const types = Object.keys(ATTRIBUTES) as Attribute[0][]
  const type = fc.oneof(fc.constantFrom('CN', 'O', 'OU'), fc.constantFrom(...types))
  const textOf = (letters: string) =>
    fc.string({ unit: fc.constantFrom(...Array.from(letters)), maxLength: 6 })
  const attribute: fc.Arbitrary<Attribute> = fc.oneof(
    fc.tuple(type, textOf('aZ  \r\0,=+<>#;"\\/$ü日😀')),
    fc.tuple(type, textOf('srAB1.-'), fc.constantFrom(0x0c, 0x12, 0x13, 0x14, 0x16, 0x1b)),
  )
  const part = fc.array(attribute, { minLength: 1, maxLength: 2 })
  return fc.array(part, { maxLength: 3 }).map(encodeName)
}

function ourUser(name: Buffer, rules: string): string | null {
  try {
    return readPrincipalRules(rules)(formatName(new Asn1(name)))
  } catch (error) {
    if (error instanceof SecurityConfigError) return null
    throw error
  }
}

export async function comparePrincipals(): Promise<void> {
  const names = await fc.sample(anyName(), { numRuns: byDepth(300, 300, 1_000), seed: firstSeed })
  const cases = names.flatMap((name) => RULES.map((rules) => ({ name, rules })))
  const stdin = cases
    .map(({ name, rules }) => `${name.toString('hex')} ${Buffer.from(rules).toString('hex')}`)
    .join('\n')
  const { stdout } = await javaToolOk(join(import.meta.dirname, 'Principals.java'), [], { stdin })
  const answers = stdout
    .split('\n')
    .map((line) => (line === 'refused' ? null : Buffer.from(line, 'hex').toString()))
  const differences = cases
    .map(({ name, rules }, index) => ({ rules, ours: ourUser(name, rules), java: answers[index] }))
    .filter(({ ours, java }) => ours !== java)
  expectEqual('differences', differences.slice(0, 10), [])
}

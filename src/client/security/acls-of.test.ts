import { expect, test } from 'vitest'
import { aclsOf, aclTexts } from './rules.ts'

const textsOf = (operations: string[], roles: Array<'producer'> = []): string[] =>
  aclTexts(
    aclsOf({
      grantees: [{ permission: 'ALLOW', principal: 'ann', host: '*' }],
      resources: [{ type: 'GROUP', name: 'g', isPrefixed: false }],
      roles,
      operations,
    }),
  )

test('a rule that would give no permission on a resource is refused', () => {
  expect(textsOf(['describe-configs'])).toEqual(["ALLOW User:ann to DESCRIBE_CONFIGS group 'g'"])
  expect(() => textsOf([])).toThrow('Name an operation on the GROUP')
  expect(() => textsOf([], ['producer'])).toThrow('Name an operation on the GROUP')
  expect(() => textsOf(['reed'])).toThrow("Cannot read the operation 'reed'")
})

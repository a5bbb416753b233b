import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { checkGroupFeature } from './group-features.ts'

const refusedWith = (detail: string | null) => () =>
  checkGroupFeature(errorCodes.UNSUPPORTED_VERSION, 'consumer', 'join', detail)

test('a node that does not say why a kind is off gets advice added', () => {
  expect(refusedWith(null)).toThrow('feature upgrade group.version=1')
  expect(refusedWith('The version of API is not supported.')).toThrow('feature upgrade')
})

test("a node's own reason is kept, because raising the feature may not help", () => {
  expect(refusedWith('A setting forbids it')).toThrow('Cannot join: A setting forbids it (')
})

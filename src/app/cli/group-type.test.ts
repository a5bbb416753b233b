import { expect, it } from 'vitest'
import { chooseKind } from './group-type.ts'

it('takes a group as what it is, and a new one as classic', () => {
  expect(chooseKind(null, {})).toBe('classic')
  expect(chooseKind(null, { groupType: 'share' })).toBe('share')
  expect(chooseKind({ group: 'g', kind: 'share' }, {})).toBe('share')
})

it('lets a group change its protocol, but not into or out of a queue', () => {
  expect(chooseKind({ group: 'g', kind: 'classic' }, { groupType: 'consumer' })).toBe('consumer')
  expect(() => chooseKind({ group: 'g', kind: 'classic' }, { groupType: 'share' })).toThrow(
    'it is a classic group',
  )
  expect(() => chooseKind({ group: 'g', kind: 'share' }, { groupType: 'consumer' })).toThrow(
    'it is a share group',
  )
})

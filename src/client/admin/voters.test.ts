import { expect, test } from 'vitest'
import type { QuorumReplica } from './quorum.ts'
import { findVoter } from './voters.ts'

const REPLICAS = [
  { id: 1, directoryId: 'a' },
  { id: 2, directoryId: 'old' },
  { id: 2, directoryId: 'new' },
  { id: 3, directoryId: null },
] as QuorumReplica[]

test('a voter needs its directory only if its id leaves a doubt', () => {
  const find = (id: number, directoryId?: string) => findVoter('remove', REPLICAS, id, directoryId)
  expect([find(1).directoryId, find(2, 'old').directoryId]).toEqual(['a', 'old'])
  expect(() => find(2)).toThrow('several directories, old and new')
  expect(() => find(3)).toThrow('does not tell its directory id')
  expect(() => find(4)).toThrow('knows only 1, 2, 3')
})

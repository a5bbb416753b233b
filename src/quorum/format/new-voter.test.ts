import { expect, test } from 'vitest'
import { judgeNewVoter } from './new-voter.ts'
import type { PeerReport } from './new-voter.ts'

test.each<[PeerReport[], number, string]>([
  [[], 0, 'format'],
  [['empty', 'empty'], 0, 'format'],
  [['empty', 'silent'], 0, 'wait'],
  [['empty', 'silent'], 60_000, 'format'],
  [['silent'], 60_000, 'wait'],
  [['silent', 'silent'], 60_000, 'wait'],
  [['empty', 'silent', 'silent'], 60_000, 'wait'],
  [['empty', 'unsure'], 60_000, 'wait'],
  [['unsure', 'neverMember'], 0, 'format'],
  [['wasMember', 'neverMember'], 0, 'wasMember'],
  [['empty', 'otherCluster'], 0, 'otherCluster'],
])('a voter whose peers say %j after %i ms: %s', (reports, waitedMs, verdict) => {
  expect(judgeNewVoter(reports, waitedMs)).toBe(verdict)
})

import { expect, test } from 'vitest'
import { emptyLog, truncated, withBatch } from './core/log-shape.ts'
import { initialState } from './core/quorum.ts'
import type { QuorumEffect, QuorumState } from './core/state.ts'
import { FakeLog } from './fake-log.fixture.ts'
import { checkStep } from './invariants.ts'
import { formatted, marked, METADATA_DIR, start } from './quorum-node.fixture.ts'

const self = { id: 1, directoryId: 'QQQQQQQQQQQQQQQQQQQQQQ' }
const other = { ...self, id: 2 }
const log = withBatch(emptyLog, 1, 10)
const voter: QuorumState = {
  ...initialState({ self, selfEndpoints: [], staticVoters: [], log, controlHistory: [] }),
  epoch: 3,
  votedFor: self,
  highWatermark: 5,
}
const nextVote = { epoch: 4, votedFor: other }
const store: QuorumEffect = { kind: 'persistElection', election: { ...nextVote, leaderId: null } }
const reply = { kind: 'vote', errorCode: 0, isGranted: true } as const
const grant: QuorumEffect = { kind: 'answer', token: 1, reply }

test.each<[string, Partial<QuorumState>, QuorumEffect[]]>([
  ['The epoch of the quorum never falls', { epoch: 2 }, []],
  ['A replica votes once in an epoch', { votedFor: other }, []],
  ['The high watermark never falls', { highWatermark: 4 }, []],
  ['Committed records are never truncated', { log: truncated(log, 4) }, []],
  ['An election is stored before it is told', nextVote, [grant, store]],
  ['Each change of the epoch, the vote or the leader is stored', nextVote, []],
  ['Only the leader appends', {}, [{ kind: 'appendVoters', epoch: 3, voters: [] }]],
  ['Only a follower takes over the log of another', {}, [{ kind: 'truncate', offset: 7 }]],
  ['Only records in the log are committed', {}, [{ kind: 'commit', highWatermark: 11 }]],
])('a step fails if it breaks this rule: %s', (rule, changes, effects) => {
  expect(() => checkStep(voter, { kind: 'tick' }, { ...voter, ...changes }, effects)).toThrow(rule)
})

test('a failed assertion writes nothing, stops the node and takes the log dir offline', async () => {
  const { machine, directoryId } = await formatted()
  const fake = new FakeLog(METADATA_DIR)
  const started = start(machine.process('node').io, fake, { directoryId })
  const { quorum, failures } = await machine.world.settle(started)
  quorum.checkInvariants()
  fake.batches = []
  expect(() => quorum.checkInvariants()).toThrow('The core knows where the metadata log ends')
  expect(() => quorum.append([marked('a')])).toThrow('a bug in Highwater')
  expect([fake.batches, fake.isUsable, failures]).toEqual([[], false, ['DAMAGED']])
})

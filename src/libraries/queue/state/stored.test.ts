/** The expected texts are those that programs of the last release read and write. */
import { expect, it } from 'vitest'
import { apply, initialRowState, SNAPSHOT_FORMAT } from './row-machine.ts'
import type { QueueCommand } from './row-machine.ts'
import { COMMAND_FORMAT, positionOf } from './stored.ts'
import { VERSION_1 } from './version-1.ts'

const MARK = { number: 1, partition: 't-0', leaderEpoch: 3, from: 4, fromEpoch: 2, end: 9 }
const POSITIONS = [
  positionOf.acquired('t-0', 4),
  positionOf.acquiredInEpoch('t-0', { leaderEpoch: 2, end: 4 }),
  positionOf.mark(MARK),
  positionOf.settled(MARK, 8),
  positionOf.checked('t-0', 7),
]
const ENDS =
  '[["t-0",4],["taken t-0 2",4],["emptied 1 t-0 3 4 9 2",9],["settled t-0 3",8],["checked t-0",7]]'

const COMMANDS: Array<[QueueCommand & Record<string, unknown>, string]> = [
  [{ type: 'claim', jobs: [] }, '{"type":"claim","jobs":[]}'],
  [{ type: 'publishSummary', summary: { at: 1 } }, '{"type":"claim","jobs":[],"summary":{"at":1}}'],
  [{ type: 'requestEarlyMoves', earlyMoves: {} }, '{"type":"claim","jobs":[],"earlyMoves":{}}'],
  [
    { type: 'requestEarlyMoves', earlyMoves: { 't-0': 5 }, dueNow: ['t-0 1 4'] },
    '{"type":"claim","jobs":[],"earlyMoves":{"t-0":5},"dueNow":["t-0 1 4"]}',
  ],
  [
    { type: 'start', jobs: [], positions: [], nowMs: 0 },
    '{"type":"take","jobs":[],"ends":[],"nowMs":0}',
  ],
  [{ type: 'checkAllJobs' }, '{"type":"askForAll"}'],
  [
    { type: 'register', members: ['m'], checksAllJobs: true, positions: [] },
    '{"type":"enrol","members":["m"],"asksForAll":true,"ends":[]}',
  ],
  [
    { type: 'advance', checksAllJobs: true, positions: POSITIONS },
    `{"type":"enrol","members":[],"asksForAll":true,"ends":${ENDS}}`,
  ],
  [{ type: 'renewDeadLetterLock', owner: 'o' }, '{"type":"renewLetterLock","owner":"o"}'],
  [{ type: 'unlockDeadLetters', owner: 'o' }, '{"type":"unlockLetters","owner":"o"}'],
  [
    { type: 'lockDeadLetters', owner: 'o', version: null },
    '{"type":"lockLetters","owner":"o","version":null}',
  ],
]

it.for(COMMANDS)('the command %j keeps its stored form', ([command, stored]) => {
  expect(COMMAND_FORMAT.encode(command)).toBe(stored)
  expect(COMMAND_FORMAT.decode(Buffer.from(stored))).toMatchObject(command)
})

it('the event removed is stored as dead', () => {
  const command = { type: 'record', jobs: [{ event: 'removed' }] } as const
  expect(COMMAND_FORMAT.encode(command)).toBe('{"type":"record","jobs":[{"event":"dead"}]}')
})

it.for(['start', 'toString'])('the stored type %s is unknown, and stops the state', (type) => {
  const stored = Buffer.from(JSON.stringify({ type }))
  expect(() => COMMAND_FORMAT.decode(stored)).toThrow('needs a later version')
})

it('a snapshot keeps its stored form in both versions', () => {
  const [first, second] = [VERSION_1.initial(), initialRowState()]
  for (const [command] of COMMANDS) {
    VERSION_1.apply(first, command, 5)
    apply(second, command, 5)
  }
  const fields =
    '"members":["m"],"asksForAll":true,"isPaused":false,"schedulesVersion":-1,"letterLock":{"owner":"o","version":5},"sweptMs":0,"overflowCount":0'
  const stored = [VERSION_1.stateFormat.encode(first), SNAPSHOT_FORMAT.encode(second)]
  expect(stored.map((parts) => Buffer.concat(parts).toString())).toEqual([
    `{${fields}}\n["takenEnds",${ENDS}]\n`,
    `{${fields},"rowsSweptMs":0,"hasForgottenJobs":false}\n["takenEnds",${ENDS}]\n\n`,
  ])
  const copy = SNAPSHOT_FORMAT.decode(Buffer.concat(SNAPSHOT_FORMAT.encode(second)))
  expect([copy, copy.positions.marks]).toStrictEqual([second, [MARK]])
})

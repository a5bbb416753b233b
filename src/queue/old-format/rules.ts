/**
 * Version 1 of the shared state. It has the commands of `state/machine.ts`, and keeps every claim in
 * `winners` and `discards`. Programs of Highwater 0.3 apply the same rules, so they cannot change.
 */
import * as common from '../state/machine.ts'
import type { CommandFields as CommonFields, JobRef, QueueState } from '../state/machine.ts'
import type { TakeCommand, Verdict } from '../state/machine.ts'
import { RowTable } from '../state/row-table.ts'
import type { RowState } from '../state/rows.ts'
import { SNAPSHOT_FORMAT } from '../state/snapshot-format.ts'
import { OLD_FORMAT } from './format.ts'

const COMMANDS = {
  ...common.COMMANDS,

  claim(state: QueueState, { jobs }: { jobs: readonly JobRef[] }): void {
    for (const job of jobs) common.claim(state, job)
  },

  take(state: QueueState, { jobs, ends, nowMs }: TakeCommand): Verdict[] {
    if (state.isPaused) return jobs.map(() => 'requeue')
    common.advanceAcquiredEndOffsets(state, ends)
    const verdicts = jobs.map((job) => common.decideVerdict(state, job, nowMs))
    common.removeExpiredEntries(state, nowMs)
    return verdicts
  },

  passDueTime(state: QueueState, command: CommonFields<'passDueTime'>, offset: number): void {
    common.claim(state, command.job)
    common.COMMANDS.passDueTime(state, command, offset)
  },
}

export type CommandType = keyof typeof COMMANDS
export type CommandFields<Type extends CommandType> = Parameters<(typeof COMMANDS)[Type]>[1]

export const OLD_RULES = {
  initial: () => withoutRows(common.initialState()),

  apply: (state: QueueState, command: { readonly type: string }, offset: number): unknown => {
    common.checkCommandType(COMMANDS, command.type)
    return COMMANDS[command.type as CommandType](state, command as never, offset)
  },

  stateFormat: {
    ...SNAPSHOT_FORMAT,
    decode: (bytes: Buffer) => withoutRows(SNAPSHOT_FORMAT.decode(bytes)),
  },
}

const CLAIM_START = '{"type":"claim",'

/** Who only adds jobs does not know the version, and appends its claims as version 1. */
export function countsAfterUpgrade(change: Buffer | null): boolean {
  return change?.toString('latin1', 0, CLAIM_START.length) === CLAIM_START
}

/**
 * Lets readers take the state for one of version 2 without a row. The added fields are not enumerable,
 * so neither a snapshot nor the upgrade copies them.
 */
function withoutRows(state: QueueState): RowState {
  return Object.defineProperties(state as RowState, {
    rows: { value: new RowTable() },
    rowsSweptMs: { value: 0 },
    hasForgottenJobs: { value: false },
    format: { value: OLD_FORMAT },
  })
}

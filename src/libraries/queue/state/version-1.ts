/**
 * Applies the commands of version 1 of the queue's shared state, which logs of Highwater 0.3 to 0.7
 * may still hold. Version 1 has no rows, and keeps every claim in `dedupEntries` and `discards`.
 * migration.ts upgrades such a state to version 2.
 */
import * as common from './machine.ts'
import type { CommandFields, JobRef, QueueState, StartCommand, Verdict } from './machine.ts'
import { initialRowState } from './row-machine.ts'
import type { QueueCommand } from './row-machine.ts'
import type { RowState } from './rows.ts'
import { snapshotFormatOf } from './stored.ts'

const COMMANDS = {
  ...common.COMMANDS,

  claim(state: QueueState, { jobs }: { jobs: readonly JobRef[] }): void {
    for (const job of jobs) common.claim(state, job)
  },

  start(state: QueueState, { jobs, positions, nowMs }: StartCommand): Verdict[] {
    if (state.isPaused) return jobs.map(() => 'requeue')
    state.positions.advance(positions)
    const verdicts = jobs.map((job) => common.decideVerdict(state, job, nowMs))
    common.removeExpiredEntries(state, nowMs)
    return verdicts
  },

  advanceSchedule(state: QueueState, command: CommandFields<'advanceSchedule'>, offset: number) {
    common.claim(state, command.job)
    common.COMMANDS.advanceSchedule(state, command, offset)
  },
}

const initial = (): RowState => ({ ...initialRowState(), version: 1 })

export const VERSION_1 = {
  initial,
  stateFormat: snapshotFormatOf(1, initial),
  has: (type: string): type is keyof typeof COMMANDS => Object.hasOwn(COMMANDS, type),

  apply: (state: RowState, command: QueueCommand, offset: number): unknown => {
    if (!VERSION_1.has(command.type)) throw new Error(`version 1 has no command '${command.type}'`)
    return COMMANDS[command.type](state, command as never, offset)
  },

  /** Version 1 does not know where its jobs are. Each gets its row when it is next seen. */
  migrate: (state: RowState): RowState => ({ ...state, version: 2 }),
}

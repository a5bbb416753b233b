/** The options that the calls of an open log or state machine know. */
import type { OptionNames } from '../log/embedded/machine/index.ts'
import type {
  CallOptions,
  CommitOptions,
  EraseOptions,
  IterateOptions,
  ReadOptions,
  SaveSnapshotOptions,
  TailOptions,
  UpgradeOptions,
} from './api.ts'

export const CALL_OPTIONS: OptionNames<CallOptions> = { signal: true }
export const COMMIT_OPTIONS: OptionNames<CommitOptions> = { signal: true, ifEnd: true }
export const READ_OPTIONS: OptionNames<ReadOptions & TailOptions> = { signal: true, maxBytes: true }
export const ITERATE_OPTIONS: OptionNames<IterateOptions> = { ...READ_OPTIONS, offsetEnd: true }
export const SAVE_SNAPSHOT_OPTIONS: OptionNames<SaveSnapshotOptions> = {
  signal: true,
  truncate: true,
}
export const ERASE_OPTIONS: OptionNames<EraseOptions> = { signal: true, force: true, waitMs: true }
export const UPGRADE_OPTIONS: OptionNames<UpgradeOptions> = { signal: true, force: true }

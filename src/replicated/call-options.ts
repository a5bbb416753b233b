/** The options that the calls of an open log know. */
import type { OptionNames } from '../machine/index.ts'
import type { IterateOptions, ReadOptions, SaveSnapshotOptions, TailOptions } from './api.ts'

export { CALL_OPTIONS, COMMIT_OPTIONS } from '../machine/index.ts'
export const READ_OPTIONS: OptionNames<ReadOptions & TailOptions> = { signal: true, maxBytes: true }
export const ITERATE_OPTIONS: OptionNames<IterateOptions> = { ...READ_OPTIONS, offsetEnd: true }
export const SAVE_SNAPSHOT_OPTIONS: OptionNames<SaveSnapshotOptions> = {
  signal: true,
  truncate: true,
}

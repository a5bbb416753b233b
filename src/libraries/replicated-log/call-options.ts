/** The names of the options that the methods of an open replicated log accept. */
import type { OptionNames } from '#libraries/state-machine'
import type { IterateOptions, ReadOptions, SaveSnapshotOptions, TailOptions } from './api.ts'

export { CALL_OPTIONS, COMMIT_OPTIONS } from '#libraries/state-machine'
export const READ_OPTIONS: OptionNames<ReadOptions & TailOptions> = { signal: true, maxBytes: true }
export const ITERATE_OPTIONS: OptionNames<IterateOptions> = { ...READ_OPTIONS, offsetEnd: true }
export const SAVE_SNAPSHOT_OPTIONS: OptionNames<SaveSnapshotOptions> = {
  signal: true,
  truncate: true,
}

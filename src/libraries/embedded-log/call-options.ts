/** The names of the options that each method of an open log accepts. */
import type {
  IterateOptions,
  OptionNames,
  ReadOptions,
  SaveSnapshotOptions,
  TailOptions,
} from '#libraries/state-machine'

export const NO_OPTIONS = {}
export const READ_OPTIONS: OptionNames<ReadOptions> = { maxBytes: true }
export const ITERATE_OPTIONS: OptionNames<IterateOptions> = {
  maxBytes: true,
  offsetEnd: true,
  onDamage: true,
}
export const TAIL_OPTIONS: OptionNames<TailOptions> = {
  maxBytes: true,
  durable: true,
  signal: true,
  onDamage: true,
}
export const SAVE_SNAPSHOT_OPTIONS: OptionNames<SaveSnapshotOptions> = { truncate: true }

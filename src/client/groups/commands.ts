/**
 * Builds the `highwater` command lines that a lag diagnosis suggests, such as those that read or
 * skip a record. A user may copy them into a POSIX shell, and the group and topic names in them are
 * untrusted input.
 */
import type { TopicPartition } from '#foundation/base'
import type { GroupRef } from '../admin/groups.ts'

export interface PartitionPosition extends TopicPartition {
  readonly offset: number
}

/** @param subject comes after `--` if it would look like an option */
export function commandLine(
  name: string,
  subject: string | null,
  options: ReadonlyArray<string | number>,
): string {
  const subjects = subject === null ? [] : [subject]
  const words = subject?.startsWith('-') ? [...options, '--', subject] : [...subjects, ...options]
  return ['highwater', name, ...words.map((word) => quoted(String(word)))].join(' ')
}

function quoted(word: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)
    ? word
    : `'${word.replaceAll("'", String.raw`'\''`)}'`
}

/**
 * Prints the first record at or after an offset.
 *
 * @param connection the options that select the cluster
 */
export function readCommand(
  { topic, partition, offset }: PartitionPosition,
  connection: readonly string[],
): string {
  const one = ['-p', partition, '-o', offset, '-c', 1, '-e', '-f', 'json']
  return commandLine('consume', topic, [...one, '--isolation', 'read_uncommitted', ...connection])
}

/** Reads the record, then skips it. A queue needs no skip. */
export function readAndSkip(
  { group, kind }: GroupRef,
  place: PartitionPosition,
  connection: readonly string[],
  skipOptions: readonly string[] = [],
): string[] {
  const read = readCommand(place, connection)
  const options = [`--topic=${place.topic}:${place.partition}`, '--offset', place.offset]
  const skip = commandLine('group skip', group, [...options, ...skipOptions, ...connection])
  return kind === 'share' ? [read] : [read, skip]
}

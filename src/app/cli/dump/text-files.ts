/** Dumps the text files of a log directory: checkpoints, properties and JSON. */
import { readFileSync } from 'node:fs'
import { getProperties } from 'properties-file'
import { problem } from './item.ts'
import type { Item } from './item.ts'

/**
 * The file has a version, an entry count, and one entry per line: epoch and offset, or topic,
 * partition and offset.
 */
export function* dumpCheckpoint(path: string): Generator<Item> {
  const text = readFileSync(path, 'utf8')
  // Apache Kafka creates each checkpoint file empty.
  if (text === '') return yield { kind: 'empty' }
  const [version = '', count = '', ...lines] = text.split('\n')
  const entries = lines.filter((line) => line.trim() !== '')
  yield { kind: 'checkpoint', version: Number(version), entries: Number(count) }
  if (version.trim() !== '0') yield problem(`found version '${version}', known is 0`)
  if (Number(count) !== entries.length) {
    yield problem(`found ${entries.length} entries, the file says ${count}`)
  }
  for (const entry of entries) yield checkpointItem(entry.trim().split(/\s+/), entry)
}

function checkpointItem(words: readonly string[], line: string): Item {
  const numbers = words.map(Number)
  if (words.length === 2) return { kind: 'epoch', epoch: numbers[0], startOffset: numbers[1] }
  if (words.length === 3) {
    return { kind: 'offset', topic: words[0], partition: numbers[1], offset: numbers[2] }
  }
  return problem(`found the line '${line}', wanted two or three words`)
}

/** `meta.properties` and `partition.metadata`. */
export function* dumpProperties(path: string): Generator<Item> {
  yield { kind: 'properties', ...getProperties(readFileSync(path, 'utf8')) }
}

/** `quorum-state` and `.kafka_cleanshutdown`. */
export function* dumpJson(path: string): Generator<Item> {
  const text = readFileSync(path, 'utf8')
  if (text.trim() === '') return yield { kind: 'empty' }
  try {
    yield { kind: 'json', value: JSON.parse(text) as unknown }
  } catch (error) {
    yield problem((error as Error).message)
  }
}

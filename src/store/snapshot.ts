/**
 * A store's snapshot is lines of JSON: a head, and then chunks of rows and of answers. So no string
 * grows with the store. Equal states give equal bytes. See docs/internals/store-format.md.
 */
import { slices } from '../base/index.ts'
import type { FrozenState, StateDecoder } from '../machine/index.ts'
import type { Leaf } from './sorted-map.ts'
import { StoreState, tableOf } from './state.ts'

const CHUNK_ENTRIES = 512
const CHUNK_LENGTH = 256 * 1024

type Head = Pick<StoreState, 'storeId' | 'position' | 'revision' | 'rowBytes'> & { timeMs: number }
type Owner = { table: string } | { keepIdsMs: number } | { deadlineMs: number }

export function freezeState(state: StoreState): FrozenState {
  const parts = [...encodeState(state)]
  return { parts: () => parts, release: () => void (parts.length = 0) }
}

export function* encodeState(state: StoreState): Generator<Buffer, void> {
  const { storeId, position, revision, rowBytes, tables, answers } = state
  yield lineOf({ storeId, position, revision, rowBytes, timeMs: answers.timeMs } satisfies Head)
  for (const [table, rows] of tables) yield* chunksOf({ table }, rows.leaves)
  function* answersOf(ids: readonly string[]): Generator<Leaf<string>> {
    for (const keys of slices(ids, CHUNK_ENTRIES))
      yield { keys, values: keys.map((id) => answers.get(id) as string) }
  }
  for (const [deadlineMs, ids] of answers.dated) yield* chunksOf({ deadlineMs }, answersOf(ids))
  for (const [keepIdsMs, ids] of answers.recent) yield* chunksOf({ keepIdsMs }, answersOf(ids))
}

/** @param check gets the state after each line, and may throw */
export function stateDecoder(check?: (state: StoreState) => void): StateDecoder<StoreState> {
  const state = new StoreState()
  let hasHead = false
  let unfinished: Buffer[] = []
  const take = (line: Buffer): void => {
    const value: unknown = JSON.parse(line.toString())
    if (hasHead) addChunk(state, value as Owner & Leaf<string>)
    else {
      const { storeId, position, revision, rowBytes, timeMs } = value as Head
      Object.assign(state, { storeId, position, revision, rowBytes })
      state.answers.timeMs = timeMs
    }
    hasHead = true
    unfinished = []
    check?.(state)
  }
  return {
    write(chunk) {
      let start = 0
      for (let end; (end = chunk.indexOf(0x0a, start) + 1) > 0; start = end)
        take(Buffer.concat([...unfinished, chunk.subarray(start, end)]))
      if (start < chunk.length) unfinished.push(Buffer.from(chunk.subarray(start)))
    },
    end() {
      if (unfinished.length > 0 || !hasHead) take(Buffer.concat(unfinished))
      return state
    },
  }
}

function addChunk({ tables, answers }: StoreState, chunk: Owner & Leaf<string>): void {
  const { keys, values } = chunk
  if ('table' in chunk) return tableOf(tables, chunk.table).append({ keys, values })
  const [groups, groupKey] =
    'deadlineMs' in chunk ? [answers.dated, chunk.deadlineMs] : [answers.recent, chunk.keepIdsMs]
  keys.forEach((id, index) => answers.add(id, values[index] as string, groups, groupKey))
}

/** The leaves differ between instances, so they are cut anew. */
function* chunksOf(owner: Owner, leaves: Iterable<Leaf<string>>): Generator<Buffer, void> {
  const chunk: Leaf<string> = { ...owner, keys: [], values: [] }
  let length = 0
  for (const { keys, values } of leaves) {
    for (let index = 0; index < keys.length; index++) {
      const key = keys[index] as string
      const value = values[index] as string
      chunk.keys.push(key)
      chunk.values.push(value)
      length += key.length + value.length
      if (chunk.keys.length < CHUNK_ENTRIES && length < CHUNK_LENGTH) continue
      yield lineOf(chunk)
      length = chunk.keys.length = chunk.values.length = 0
    }
  }
  if (chunk.keys.length > 0) yield lineOf(chunk)
}

function lineOf(value: object): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`)
}

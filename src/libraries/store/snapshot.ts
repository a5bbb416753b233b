/**
 * Encodes and decodes a store's snapshots. A snapshot is lines of JSON: a head, and then chunks of
 * rows and of answers. So no string grows with the store. Equal states give equal bytes. See
 * docs/internals/store-format.md.
 */
import { assert } from '#foundation/base'
import type { FrozenState, StateDecoder } from '#libraries/state-machine'
import { groupOf } from './answers.ts'
import { readChunk } from './chunk-reader.ts'
import { chunksOf } from './chunk-writer.ts'
import type { Owner } from './chunk-writer.ts'
import type { Entry } from './pages/entry.ts'
import { Page } from './pages/page.ts'
import { StoreState } from './state.ts'

type Head = Pick<StoreState, 'storeId' | 'position' | 'revision' | 'rowBytes'> & { timeMs: number }

/** Takes a reference to each page and copies none. A writer then copies a page before it changes it. */
export function freezeState(state: StoreState): FrozenState {
  const { storeId, position, revision, rowBytes, tables, answers, memory } = state
  const head: Head = { storeId, position, revision, rowBytes, timeMs: answers.timeMs }
  const lists: Array<[Owner, Int32Array]> = []
  for (const [table, rows] of tables) lists.push([{ table }, rows.pageIds()])
  for (const [deadlineMs, { pages }] of answers.dated)
    lists.push([{ deadlineMs }, answers.entries.pageIdsOf(pages)])
  for (const [keepIdsMs, { pages }] of answers.recent)
    lists.push([{ keepIdsMs }, answers.entries.pageIdsOf(pages)])
  for (const [, pageIds] of lists) for (const id of pageIds) memory.pages.retain(id)
  let isReleased = false
  const checkHeld = (): void => assert(!isReleased, 'A frozen store is not used after its release')
  return {
    *parts() {
      yield Buffer.from(`${JSON.stringify(head)}\n`)
      checkHeld()
      for (const [owner, pageIds] of lists) {
        for (const chunk of chunksOf(owner, memory, pageIds)) {
          yield chunk
          checkHeld()
        }
      }
    },
    release() {
      checkHeld()
      isReleased = true
      for (const [, pageIds] of lists) for (const id of pageIds) Page.release(memory, id)
      state.compactor.step()
    },
  }
}

/** @param check gets the state after each line, and may throw */
export function stateDecoder(check?: (state: StoreState) => void): StateDecoder<StoreState> {
  const state = new StoreState()
  let hasHead = false
  let unfinished: Buffer[] = []
  const take = (line: Buffer): void => {
    if (hasHead) readChunk(line, (owner) => adderOf(state, owner))
    else {
      const { storeId, position, revision, rowBytes, timeMs } = JSON.parse(String(line)) as Head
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
      for (let end; (end = chunk.indexOf(0x0a, start) + 1) > 0; start = end) {
        const rest = chunk.subarray(start, end)
        take(unfinished.length === 0 ? rest : Buffer.concat([...unfinished, rest]))
      }
      if (start < chunk.length) unfinished.push(Buffer.from(chunk.subarray(start)))
    },
    end() {
      if (unfinished.length > 0 || !hasHead) take(Buffer.concat(unfinished))
      return state
    },
  }
}

function adderOf(state: StoreState, owner: Owner): (entry: Entry) => void {
  if ('table' in owner) return state.tableOf(owner.table).appender()
  const { answers } = state
  const group =
    'deadlineMs' in owner
      ? groupOf(answers.dated, owner.deadlineMs)
      : groupOf(answers.recent, owner.keepIdsMs)
  return (entry) => answers.add(group, entry)
}

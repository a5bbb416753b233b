/** Reads a store's log without its program. It must not have been trimmed. */
import type { LogRecord } from '#libraries/state-machine'
import { decodeRecord } from '../../src/libraries/store/format.ts'
import type { StoreRecord } from '../../src/libraries/store/format.ts'
import { hasLost, isStoreRecord } from '../../src/libraries/store/revisions.ts'
import { StoreState } from '../../src/libraries/store/state.ts'
import type { TestStore } from './store-world.fixture.ts'

export async function recordsIn(
  store: TestStore,
): Promise<Array<StoreRecord & { offset: number }>> {
  const log = store.log as TestStore['log'] & { read(offset: number): Promise<LogRecord[]> }
  const records: LogRecord[] = []
  while (log.start + records.length < log.end)
    records.push(...(await log.read(log.start + records.length)))
  return records
    .filter(isStoreRecord)
    .map((it) => ({ ...decodeRecord(it.value!), offset: it.offset }))
}

export async function loadedState(store: TestStore): Promise<StoreState> {
  const state = new StoreState()
  for (const record of await recordsIn(store))
    if (!hasLost(record, state)) state.apply(record, record.offset)
  return state
}

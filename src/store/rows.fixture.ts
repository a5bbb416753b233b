/** Reads a store's log without its program. It must not have been trimmed. */
import type { LogRecord } from '../machine/index.ts'
import { decodeRecord } from './format.ts'
import type { StoreRecord } from './format.ts'
import { hasLost, isStoreRecord } from './revisions.ts'
import { StoreState } from './state.ts'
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

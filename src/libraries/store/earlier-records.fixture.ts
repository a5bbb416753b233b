/** Stores what today's store only reads: records of version 1, and events. */
import type { AnyStateMachine, BuiltInMachine } from '#libraries/state-machine'
import { decodeRecord, STORE_VERSIONS } from './format.ts'
import type { ParsedTransaction } from './format.ts'
import { rulesOf } from './host.ts'
import { settingsOf } from './settings.ts'
import type { StoreState } from './state.ts'

export interface EarlierRecord {
  readonly version: keyof typeof STORE_VERSIONS
  /** Without any, it only creates the store. */
  readonly transactions?: readonly ParsedTransaction[]
}

/** @param open opens the log with these rules. The store is created if it is new */
export async function storeEarlierRecord(
  open: (rules: BuiltInMachine) => Promise<object>,
  { version, transactions }: EarlierRecord,
): Promise<void> {
  const isFirst = version === 'first'
  const rules = rulesOf(settingsOf('earlier', { tables: [] }), () => {})
  const machine = (await open({
    ...rules,
    changeFormat: { encode: (it) => Buffer.from(JSON.stringify(it)), decode: decodeRecord },
    reusesChanges: false,
    ...(isFirst && { version: STORE_VERSIONS.first, earlierVersions: [] }),
  })) as AnyStateMachine<StoreState, object>
  const commit = (fields: object): Promise<unknown> => {
    const { position: after, revision } = machine.state
    const race = isFirst ? {} : { serial: machine.appliedEnd, revision }
    return machine.commit({ writer: 'e'.repeat(16), ...race, after, ...fields })
  }
  try {
    if (machine.state.storeId === '') await commit({ storeId: 'e'.repeat(32) })
    if (transactions !== undefined) await commit({ keepIdsMs: 86_400_000, transactions })
  } finally {
    await machine.close()
  }
}

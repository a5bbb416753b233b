/** Lists the reasons why a log is not being trimmed, each with advice for the operator. No I/O. */
import { counted, isoTime, manualPage } from '#foundation/base'
import type { MachineStop } from '#foundation/base'
import { DISPUTE } from '../history/retention.ts'
import { UNLIMITED } from '../history/table.ts'
import type { RetentionTable } from '../history/table.ts'

export interface GrowthCause {
  readonly kind: 'dispute' | 'snapshots' | 'reader' | 'history'
  /** The explanation for the operator. It quotes none of the program's data. */
  readonly text: string
  readonly advice: string
}

interface GrowthFacts {
  /** The log's name or directory. */
  readonly log: string
  readonly start: number
  readonly table: RetentionTable
  /** The newest first. */
  readonly snapshots: ReadonlyArray<{ readonly offset: number }>
  readonly snapshotFailure: MachineStop | null
}

export function growthOf(facts: GrowthFacts): GrowthCause[] {
  const { start, table, snapshots, snapshotFailure: failure } = facts
  const log = shellWord(facts.log)
  const causes: GrowthCause[] = []
  const add = (kind: GrowthCause['kind'], text: string, advice: string): void =>
    void causes.push({ kind, text, advice })
  const removal = (name: string): string => `highwater log remove-reader ${log} ${shellWord(name)}`
  if (table.readers.has(DISPUTE)) {
    const text = 'Its instances have had different states, so nothing is trimmed'
    add('dispute', text, `Correct the state, and then run: ${removal(DISPUTE)}`)
  }
  if (failure !== null) {
    const text = `Its last snapshot failed with ${failure.code}, at offset ${failure.offset} and ${isoTime(failure.atMs)}`
    add(
      'snapshots',
      text,
      `See ${manualPage('docs/operations/troubleshooting.md', 'A snapshot fails')}`,
    )
  }
  // A log always keeps the changes after its second newest snapshot, so only earlier ones count as
  // held back.
  const older = snapshots.find(({ offset }) => offset !== snapshots[0]?.offset)?.offset ?? start
  for (const { name, offset } of [...table.readers.values()].sort((a, b) => a.offset - b.offset)) {
    const heldCount = older - Math.max(offset, start)
    if (name === DISPUTE || heldCount <= 0) continue
    const text = `The reader '${name}' holds back ${counted(heldCount, 'change')}`
    add('reader', text, `Let it catch up, or run: ${removal(name)}`)
  }
  const { keepChangesMs } = table.settings
  if (keepChangesMs > 0 && older > start) {
    const time = keepChangesMs === UNLIMITED ? 'ever' : `${keepChangesMs} ms`
    const text = `keepChangesMs keeps its changes for ${time}`
    add('history', text, `Lower it in the program, or run: highwater log trim ${log}`)
  }
  return causes
}

function shellWord(text: string): string {
  return /^[\w./:-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}

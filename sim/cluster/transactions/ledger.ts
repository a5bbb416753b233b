/** What the producers have done, and therefore what read_committed consumers may and must see. */
import { MADE_UP_OFFSET } from '../../storage/group-shadow.ts'
import { Violation } from '../../violation.ts'

export interface Entry {
  /** Also the offset that the transaction commits, if it commits one. */
  readonly number: number
  readonly values: string[]
  /** The group whose offset the transaction commits. */
  groupId: string | null
  /** `uncommitted` means open or aborted. `unsure` means that a commit was sent but not confirmed. */
  status: 'uncommitted' | 'unsure' | 'committed'
}

export class Ledger {
  readonly entries: Entry[] = []

  begin(): Entry {
    const entry: Entry = {
      number: this.entries.length,
      values: [],
      groupId: null,
      status: 'uncommitted',
    }
    this.entries.push(entry)
    return entry
  }

  /** The value for the transaction's next record. */
  newValue(entry: Entry): string {
    const value = `${entry.number}.${entry.values.length}`
    entry.values.push(value)
    return value
  }

  /** A consumer got these records, so their transactions must be committed for good. */
  sawValues(values: readonly string[]): void {
    for (const value of values) this.#saw(Number.parseInt(value, 10), `record ${value}`)
  }

  /** The stable offset of a group must be that of its last committed transaction. */
  sawOffset(groupId: string, offset: number): void {
    if (offset >= 0) this.#saw(offset - MADE_UP_OFFSET, `offset ${offset} of group ${groupId}`)
    const last = this.entries.findLast(
      (one) => one.groupId === groupId && one.status === 'committed',
    )
    if (offset === (last === undefined ? -1 : offsetOf(last))) return
    throw new Violation(
      'torn transaction',
      `group ${groupId} has offset ${offset}, but transaction ${last?.number} is committed`,
    )
  }

  /** `values` is all that the topic shows. It must have each committed record exactly once. */
  checkWhole(values: readonly string[]): void {
    const copies = Map.groupBy(values, (value) => value)
    const committed = this.entries.filter(({ status }) => status === 'committed')
    for (const value of committed.flatMap((entry) => entry.values)) {
      const count = copies.get(value)?.length ?? 0
      if (count !== 1)
        throw new Violation('torn transaction', `committed record ${value} is shown ${count} times`)
    }
  }

  #saw(number: number, what: string): void {
    const entry = this.entries[number]
    if (entry === undefined || entry.status === 'uncommitted') {
      throw new Violation('uncommitted read', `${what} is shown, but nobody has committed it`)
    }
    entry.status = 'committed'
  }
}

/** The offset that a transaction commits for its group. */
export function offsetOf({ number }: Entry): number {
  return MADE_UP_OFFSET + number
}

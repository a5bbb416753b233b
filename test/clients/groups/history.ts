/** What the members of one group have reported, and which promises that breaks. */

/** The default of `group.share.delivery.count.limit`. */
export const DELIVERY_LIMIT = 5

/**
 * One line of a member program. A partition is `TOPIC:NUMBER`, and a record `PARTITION@OFFSET`.
 *
 * - `assigned`, `revoked`, `lost`: partitions, from within the client's callback
 * - `read`: the records of one poll, even if there are none; in a share group each with `#DELIVERY`
 * - `done`: records whose acceptance, or whose offset in a transaction, the broker has confirmed
 * - `left`: the client has closed
 * - `failed`: the words of an error that ended the client
 */
export interface Report {
  readonly member: string
  readonly event: string
  readonly items: readonly string[]
}

export class History {
  readonly violations: string[] = []
  /** The member that has each partition now. */
  readonly owners = new Map<string, string>()
  /** For each record that was read: its delivery count each time, or 0 outside a share group. */
  readonly deliveries = new Map<string, number[]>()
  /** When each record was first reported as done. */
  readonly done = new Map<string, number>()
  /** How many records each member has read. */
  readonly readCounts = new Map<string, number>()
  /** Every report but `read` and `done`. */
  readonly changes: Report[] = []
  /** When each member's last poll returned. */
  readonly #polled = new Map<string, number>()
  /** The clock counts reports. All members of a group write to one pipe, which orders them. */
  #now = 0

  add(report: Report): void {
    const { member, event, items } = report
    this.#now += 1
    if (event === 'read') return this.#read(member, items)
    if (event === 'done') {
      for (const record of items) this.done.set(record, this.done.get(record) ?? this.#now)
      return
    }
    this.changes.push(report)
    if (event === 'assigned') for (const partition of items) this.#assign(member, partition)
    else if (event === 'revoked') for (const partition of items) this.#revoke(member, partition)
    else if (event === 'left') for (const it of this.partitionsOf(member)) this.#revoke(member, it)
    else if (event !== 'lost' || items.length > 0) {
      this.violations.push(`${member} ${event}: ${items.join(' ')}`)
    }
  }

  partitionsOf(member: string): string[] {
    return [...this.owners.keys()].filter((it) => this.owners.get(it) === member).sort()
  }

  /** Those of `records` that nobody has read. */
  unread(records: readonly string[]): string[] {
    return records.filter((record) => !this.deliveries.has(record))
  }

  #assign(member: string, partition: string): void {
    const owner = this.owners.get(partition) ?? member
    if (owner !== member) this.violations.push(`${member} got ${partition}, which ${owner} has`)
    this.owners.set(partition, member)
  }

  #revoke(member: string, partition: string): void {
    if (this.owners.get(partition) === member) this.owners.delete(partition)
  }

  #read(member: string, items: readonly string[]): void {
    // A client may have fetched these at any time since its last poll, also from a former leader.
    const fetchedAfter = this.#polled.get(member) ?? this.#now
    this.#polled.set(member, this.#now)
    this.readCounts.set(member, (this.readCounts.get(member) ?? 0) + items.length)
    for (const item of items) {
      const [record = '', delivery = '0'] = item.split('#')
      this.deliveries.set(record, [...(this.deliveries.get(record) ?? []), Number(delivery)])
      if ((this.done.get(record) ?? Infinity) < fetchedAfter) {
        this.violations.push(`${member} read ${item}, which was done`)
      }
      if (Number(delivery) > DELIVERY_LIMIT) {
        this.violations.push(`${member} read ${item}, beyond the delivery limit`)
      }
    }
  }
}

/** Raft's safety properties, which must hold after every step. */
import type { QuorumState, VoteRequestCore } from '../../src/broker/quorum/core/state.ts'
import { Violation } from '../violation.ts'
import type { Entry, Node } from './node.ts'

export class Checks {
  readonly committed: string[] = []
  /** Epoch in which a record was first known to be committed. */
  readonly #committedIn: number[] = []
  readonly #leaders = new Map<number, string>()
  readonly #votes = new Map<string, string>()
  readonly #written = new Map<string, string>()
  /**
   * The previous record's epoch, by epoch and offset. Logs that share a record must share all
   * before it.
   */
  readonly #before = new Map<string, number>()

  /** An epoch has one leader, which has all records that earlier epochs committed. */
  leads(node: Node, { epoch, self }: QuorumState): void {
    const name = `${self.id}:${self.directoryId}#${node.life}`
    const other = this.#leaders.get(epoch)
    if (other === name) return
    if (other !== undefined)
      throw new Violation('one leader per epoch', `${epoch}: ${other}, ${name}`)
    this.#leaders.set(epoch, name)
    const from = node.disk.base.offsetEnd
    for (let offset = from; offset < this.committed.length; offset++) {
      const found = node.entryAt(offset)?.name
      // Delayed votes can elect the leader of an old epoch. It cannot commit anything.
      if (found === this.committed[offset] || (this.#committedIn[offset] ?? 0) >= epoch) continue
      const text = `node ${node.id} leads epoch ${epoch} with ${found} at ${offset}, committed is ${this.committed[offset]}`
      throw new Violation('leader completeness', text)
    }
  }

  /** A voter votes for at most one candidate in an epoch. */
  votes(voter: string, epoch: number, candidate: string): void {
    const key = `${voter}@${epoch}`
    const earlier = this.#votes.get(key)
    if (earlier !== undefined && earlier !== candidate) {
      throw new Violation('one vote per epoch', `${key}: ${earlier}, then ${candidate}`)
    }
    this.#votes.set(key, candidate)
  }

  /** A node casts its vote only for a log that is at least as up to date as its own (Raft 5.4.1). */
  castsVote(
    node: Node,
    { lastEpoch, lastOffset }: Pick<VoteRequestCore, 'lastEpoch' | 'lastOffset'>,
  ): void {
    const ownEpoch = node.disk.entries.at(-1)?.epoch ?? node.disk.base.epoch
    if (lastEpoch > ownEpoch || (lastEpoch === ownEpoch && lastOffset >= node.logEnd)) return
    const text = `node ${node.id} at ${ownEpoch}/${node.logEnd} votes for a log at ${lastEpoch}/${lastOffset}`
    throw new Violation('election restriction', text)
  }

  /** A leader changes the voters only after the last change is committed (Raft thesis 4.1). */
  changesVoters(node: Node): void {
    const last = node.disk.entries.findLast(({ controlState }) => controlState !== null)
    if (last === undefined || last.offset < (node.state?.highWatermark ?? 0)) return
    const text = `node ${node.id} changes the voters before offset ${last.offset} is committed`
    throw new Violation('one change at a time', text)
  }

  /**
   * Log matching: records with the same epoch and offset are equal, and so are their predecessors.
   */
  appends(node: Node, entry: Entry): void {
    const key = `${entry.epoch}/${entry.offset}`
    const other = this.#written.get(key)
    if (other !== undefined && other !== entry.name) {
      throw new Violation(
        'log matching',
        `${key} is ${other}, and ${entry.name} on node ${node.id}`,
      )
    }
    this.#written.set(key, entry.name)
    const { base } = node.disk
    const before =
      entry.offset === base.offsetEnd
        ? entry.offset === 0
          ? -1
          : base.epoch
        : (node.entryAt(entry.offset - 1)?.epoch ?? -2)
    const known = this.#before.get(key)
    if (known !== undefined && known !== before) {
      throw new Violation(
        'log matching',
        `before ${key} is epoch ${known}, on node ${node.id} ${before}`,
      )
    }
    this.#before.set(key, before)
  }

  /** A committed record is on the disks of a majority, and is the same on every node for ever. */
  commits(node: Node, highWatermark: number, onDisk: (offset: number) => number): void {
    if (highWatermark < node.delivered) {
      throw new Violation(
        'high watermark',
        `node ${node.id}: ${node.delivered} to ${highWatermark}`,
      )
    }
    for (let offset = node.delivered; offset < highWatermark; offset++) {
      const found = node.entryAt(offset)?.name
      if (found === undefined)
        throw new Violation('committed', `node ${node.id} has nothing at ${offset}`)
      const known = this.committed[offset]
      if (known === undefined) {
        if (offset !== this.committed.length)
          throw new Violation('committed', `a hole before ${offset}`)
        const voters = node.state?.voters.length ?? 0
        const copies = onDisk(offset)
        if (copies * 2 <= voters) {
          throw new Violation('committed', `${offset} is on ${copies} of ${voters} disks`)
        }
        this.committed.push(found)
        this.#committedIn.push(node.state?.epoch ?? 0)
      } else if (known !== found) {
        throw new Violation('committed', `${offset} was ${known}, node ${node.id} has ${found}`)
      }
    }
    node.delivered = highWatermark
  }

  snapshot(node: Node, names: readonly string[]): void {
    for (const [offset, name] of names.entries()) {
      if (this.committed[offset] === name) continue
      const text = `node ${node.id}: ${name} at ${offset}, committed is ${this.committed[offset]}`
      throw new Violation('snapshot', text)
    }
  }
}

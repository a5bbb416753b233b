/** Writers in the guest, and the check that their acknowledged records are there. */
import assert from 'node:assert/strict'

import { eventually } from '../../harness/eventually.ts'
import { INPUT } from './disks.ts'
import { GUEST_WAIT_MS } from './guest.ts'
import type { Guest } from './guest.ts'

const PARTITIONS = [0, 1, 2]
/** `lost-record` deletes one record before the check. */
const PLANT = process.env['TEST_PLANT']

export interface Target {
  /** How to run the command `highwater` in the guest, and the address that it takes there. */
  readonly highwater: string
  readonly bootstrap: string
  /** For kcat, on the guest itself. */
  readonly brokers: string
}

let topicCount = 0

export class Load {
  readonly #guest: Guest
  readonly #target: Target
  readonly #topic = `orders-${++topicCount}`

  private constructor(guest: Guest, target: Target) {
    this.#guest = guest
    this.#target = target
  }

  /** Creates a topic, and resolves when each partition has acknowledged records. */
  static async start(guest: Guest, target: Target): Promise<Load> {
    const load = new Load(guest, target)
    await load.#highwater(`topic create ${load.#topic} -p ${PARTITIONS.length}`)
    await guest.runOk(`rm -f /run/stop-writing
      for partition in ${PARTITIONS.join(' ')}; do
        systemd-run --collect --unit writer-$partition \\
          bash ${INPUT}/checkout/test/deploy/guest/writer.sh ${target.brokers} ${load.#topic} $partition
      done`)
    await load.progress()
    return load
  }

  /** Resolves when each writer has got 500 more records acknowledged. */
  async progress(): Promise<void> {
    const before = this.#acknowledged()
    const hasGrown = (): boolean =>
      this.#acknowledged().every((count, partition) => count >= (before[partition] ?? 0) + 500)
    const isOver = (): true | undefined => this.#failures().length > 0 || hasGrown() || undefined
    await eventually('acknowledgements', isOver, GUEST_WAIT_MS)
    await this.#assertNoFailure()
  }

  /** Returns how many records each partition has acknowledged. */
  async stop(): Promise<number[]> {
    await this.#guest.runOk(`touch /run/stop-writing
      while systemctl --quiet is-active 'writer-*'; do sleep 1; done`)
    await this.#assertNoFailure()
    return this.#acknowledged()
  }

  /** Returns how many records each partition had acknowledged by then. */
  async cutPower(): Promise<number[]> {
    await this.progress()
    await this.#guest.cutPower()
    assert.deepEqual(this.#failures(), [])
    return this.#acknowledged()
  }

  /** Each partition must hold 1, 2, 3 and so on, at least up to its count. Returns a summary. */
  async check(acknowledged: readonly number[]): Promise<string> {
    if (PLANT === 'lost-record') {
      await this.#highwater(`topic trim ${this.#topic} -p 1 --before 1 --execute --yes`)
    }
    for (const [partition, count] of acknowledged.entries()) {
      const from = `-b ${this.#target.brokers} -t ${this.#topic} -p ${partition}`
      const read = await this.#guest.runOk(
        `kcat -C -e -q -m 600 -X broker.address.family=v4 ${from}`,
      )
      const values = read.split('\n').filter(Boolean).map(Number)
      const found = new Set(values)
      const lost = numbersTo(count).filter((value) => !found.has(value))
      const words = `${lost.length} of ${count} acknowledged records, first ${lost[0]}`
      assert.ok(lost.length === 0, `Partition ${partition} has lost ${words}`)
      assert.deepEqual(values, numbersTo(values.length))
    }
    return `${acknowledged.reduce((sum, count) => sum + count)} acknowledged records are there`
  }

  #highwater(command: string): Promise<string> {
    return this.#guest.runOk(`${this.#target.highwater} ${command} -b ${this.#target.bootstrap}`)
  }

  #acknowledged(): number[] {
    const { reports } = this.#guest
    return PARTITIONS.map((partition) => {
      // The power may go in the middle of a line.
      const line = new RegExp(
        `(?<=^${this.#topic} ${partition} acknowledged )\\d+(?=\\r?\\n)`,
        'gm',
      )
      return Number(reports.match(line)?.at(-1) ?? 0)
    })
  }

  #failures(): string[] {
    return this.#guest.reports.match(new RegExp(`^${this.#topic} \\d+ failed.*`, 'gm')) ?? []
  }

  async #assertNoFailure(): Promise<void> {
    if (this.#failures().length === 0) return
    const log = await this.#guest.runOk(`journalctl --no-pager -n 30 -u 'writer-*'`)
    assert.fail(`A write has failed: ${this.#failures().join(', ')}\n${log}`)
  }
}

function numbersTo(last: number): number[] {
  return Array.from({ length: last }, (_, index) => index + 1)
}

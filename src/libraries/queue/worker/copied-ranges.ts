import type { AssignedPartition } from '#client/consumer'

/**
 * The jobs that the worker of an erasure must copy to the end of their topic. It fetches their
 * partitions whatever the group has assigned to it, because the other workers may be busy or paused.
 */
export class CopiedRanges {
  onChange = (): void => {}
  #ranges: ReadonlyArray<AssignedPartition & { readonly to: number }>

  constructor(ranges: ReadonlyArray<AssignedPartition & { readonly to: number }>) {
    this.#ranges = ranges
  }

  get partitions(): readonly AssignedPartition[] {
    return this.#ranges
  }

  /** Notes that workers have acquired the partition's jobs below this offset. */
  reach(partition: number, offsetEnd: number): void {
    const left = this.#ranges.filter((it) => it.partition !== partition || it.to > offsetEnd)
    if (left.length === this.#ranges.length) return
    this.#ranges = left
    this.onChange()
  }
}

/**
 * The cluster ids that `highwater backup restore --prepare` makes, such as `restored-5f0c2a9Yw3kLQ`.
 * They are UUIDs in Kafka's text form. Their beginning tells a node that its `CLUSTER_ID` stands
 * for restored data, which neither empty directories nor those of another cluster can replace.
 */
import type { Uuid } from '../../base/index.ts'
import type { Entropy } from '../../io/index.ts'

export function isRestoredClusterId(id: string): boolean {
  return /^restored-[\da-f]{7}[\w-]{5}[AQgw]$/.test(id)
}

/** Its last four bytes are zero, for the restore's checksum. */
export function newRestoredClusterId(entropy: Entropy): Uuid {
  return `restored-${entropy.randomBytes(4).toString('hex').slice(1)}AAAAAA`
}

/**
 * The hash over a group's topics, bit for bit as Apache Kafka computes it (`Utils.computeTopicHash`
 * and `computeGroupHash` of its group coordinator). The hash is stored with the group epoch, and a
 * coordinator that computes a different hash rebalances the group.
 */
import { uuidToBytes } from '#foundation/base'
import type { ClusterImage, MetadataImage, TopicImage } from '#kafka/metadata'
import { xxh3 } from './xxh3.ts'

/** Each topic's hash, with the racks that it was computed for. Images never change. */
const known = new WeakMap<TopicImage, { readonly racks: string; readonly hash: bigint }>()

/** Returns a signed number, and 0 if none of the topics exists. Names may repeat. */
export function groupHash(
  names: Iterable<string>,
  { topics, cluster }: Pick<MetadataImage, 'topics' | 'cluster'>,
): bigint {
  const found = [...new Set(names)].sort().flatMap((name) => topics.byName(name) ?? [])
  if (found.length === 0) return 0n
  const racks = JSON.stringify(Array.from(cluster.brokers.values(), ({ id, rack }) => [id, rack]))
  const hashes = Buffer.allocUnsafe(8 * found.length)
  found.forEach((topic, index) => {
    let entry = known.get(topic)
    if (entry?.racks !== racks) {
      entry = { racks, hash: xxh3(bytesOfTopic(topic, cluster)) }
      known.set(topic, entry)
    }
    hashes.writeBigUInt64LE(entry.hash, 8 * index)
  })
  return BigInt.asIntN(64, xxh3(hashes))
}

/** A zero, the id, the name, the number of partitions, and each one's index and racks. */
function bytesOfTopic({ id, name, partitions }: TopicImage, cluster: ClusterImage): Buffer {
  const head = [Buffer.of(0), uuidToBytes(id).swap64(), ...text(name), int32(partitions.length)]
  // Partitions with the same replicas mostly share one list.
  const byReplicas = new Map<readonly number[], Buffer>()
  let sizeBytes = 0
  const racks = partitions.map(({ replicas }) => {
    const bytes = byReplicas.getOrInsertComputed(replicas, () => bytesOfRacks(replicas, cluster))
    sizeBytes += 4 + bytes.length
    return bytes
  })
  const body = Buffer.allocUnsafe(sizeBytes)
  let position = 0
  racks.forEach((bytes, index) => {
    position = body.writeInt32LE(index, position)
    body.set(bytes, position)
    position += bytes.length
  })
  return Buffer.concat([...head, body])
}

function bytesOfRacks(replicas: readonly number[], cluster: ClusterImage): Buffer {
  const racks = replicas.flatMap((id) => cluster.broker(id)?.rack ?? []).sort()
  return Buffer.concat(racks.flatMap((rack) => [int32(rack.length), ...text(rack)]))
}

/** As `putString` of the library hash4j, which Apache Kafka uses. */
function text(value: string): Buffer[] {
  return [Buffer.from(value, 'utf16le'), int32(value.length)]
}

function int32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeInt32LE(value)
  return bytes
}

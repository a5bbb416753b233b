/**
 * Encodes and decodes the subscriptions and assignments that consumers of the classic protocol
 * write into the opaque bytes of JoinGroup and SyncGroup.
 *
 * The broker passes these bytes on unread. It reads them to describe a group, to know to which
 * topics a group is subscribed (OffsetDelete, KIP-496), and when a group changes its protocol
 * (KIP-848). Both begin with an int16 version; newer versions only add fields at the end, so an
 * unknown version is read as the newest known one.
 */
import {
  array,
  bytes,
  field,
  int32,
  message,
  nullable,
  Reader,
  string,
  WireError,
  Writer,
} from '#kafka/codec'
import type { Message } from '#kafka/codec'

const VERSION_SIZE = 2

const topicPartition = { topic: string, partitions: array(int32) }

/**
 * The metadata of a member in JoinGroup.
 *
 * - 1: the partitions that the member still owns (KIP-429).
 * - 2: the generation in which it owned them (KIP-792).
 * - 3: rack (KIP-881).
 */
export const ConsumerProtocolSubscription = message(
  { name: 'ConsumerProtocolSubscription', versions: [0, 3] },
  {
    topics: array(string),
    userData: field(nullable(bytes), { default: null }),
    ownedPartitions: field(array(topicPartition), { since: 1 }),
    generationId: field(int32, { since: 2, default: -1 }),
    rackId: field(nullable(string), { since: 3, default: null }),
  },
)

/** The assignment of a member in SyncGroup; all versions are the same. */
export const ConsumerProtocolAssignment = message(
  { name: 'ConsumerProtocolAssignment', versions: [0, 3] },
  {
    assignedPartitions: array(topicPartition),
    userData: field(nullable(bytes), { default: null }),
  },
)

/**
 * Reads one of the two messages above, with its version in front. Null when the bytes have another
 * form. Some clients declare version 1 but write version 0.
 */
export function readConsumerProtocol<T>(message: Message<T, unknown>, bytes: Buffer): T | null {
  if (bytes.length < VERSION_SIZE) return null
  const [first, last] = message.versions
  const version = bytes.readInt16BE(0)
  if (version < first) return null
  return readAs(message, bytes, Math.min(version, last)) ?? readAs(message, bytes, first)
}

function readAs<T>(message: Message<T, unknown>, bytes: Buffer, version: number): T | null {
  try {
    return message.decode(new Reader(bytes, VERSION_SIZE), version)
  } catch (error) {
    if (error instanceof WireError) return null
    throw error
  }
}

/** Writes one of the two messages above, with its version in front. */
export function writeConsumerProtocol<D>(
  message: Message<unknown, D>,
  version: number,
  draft: D,
): Buffer {
  const writer = new Writer()
  writer.int16(version)
  message.encode(writer, version, draft)
  return writer.toBuffer()
}

/**
 * How a restore writes to a partition: a Produce request with `acks` {@link RESTORE_ACKS}, whose
 * `records` hold a *step* in place of a batch. Brokers that do not know this refuse that value of
 * `acks` before they append anything, so ApiVersions need not tell them apart.
 */
import {
  array,
  int32,
  int64,
  message,
  nullable,
  Reader,
  struct,
  WireError,
} from '../../wire/index.ts'
import type { Decoded } from '../../wire/index.ts'

/** Means acks=all. */
export const RESTORE_ACKS = -32_000
/** The first version of Produce that names topics by id. */
export const RESTORE_VERSION = 13

/** Followed by the batches. */
const StepHeader = message(
  { name: 'RestoreStep', versions: [0, 0], flexibleSince: 0 },
  {
    /** The log must reach this offset already. It tells a hole in the archive from a lost step. */
    after: int64,
    /** Only in a partition's last step. */
    ending: nullable(
      struct({
        start: int64,
        end: int64,
        /** The producers whose open transactions commit. All others abort. */
        committing: array(int64),
        /** These two are for the batches that the leader adds. */
        timestampMs: int64,
        leaderEpoch: int32,
      }),
    ),
  },
)

export type RestoreStep = Decoded<typeof StepHeader> & { readonly batches: Buffer }

/** Does not copy the batches. */
export function encodeStep(step: RestoreStep): Buffer[] {
  return [StepHeader.toBuffer(0, step), step.batches]
}

/** Null if the bytes are something else. The batches stay a view on them. */
export function decodeStep(bytes: Buffer): RestoreStep | null {
  const reader = new Reader(bytes)
  try {
    return { ...StepHeader.decode(reader, 0), batches: bytes.subarray(reader.position) }
  } catch (error) {
    if (error instanceof WireError) return null
    throw error
  }
}

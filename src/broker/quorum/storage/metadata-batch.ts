/**
 * Batches of the metadata log: data batches of framed metadata records, and control batches. A
 * batch has either, never both; keys are null, headers empty, all records have the batch's
 * timestamp, nothing is compressed (RecordsIterator in Apache Kafka's raft module).
 */
import { Reader, WireError } from '#kafka/codec'
import { decodeRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import {
  buildBatch,
  buildControlBatch,
  isControl,
  readControlRecord,
  readRecords,
} from '#kafka/records'
import type { BatchHeader, ControlDraft, ControlRecord } from '#kafka/records'
import { votersFromRecord, votersToRecord } from '../core/voters.ts'
import type { VoterSet } from '../core/voters.ts'
import { QuorumError } from '../error.ts'
import {
  controlTypes,
  KRaftVersionRecord,
  LeaderChangeMessage,
  VotersRecord,
} from './control-records.ts'

/**
 * Apache Kafka takes no larger batch into its metadata log (KafkaRaftClient.MAX_BATCH_SIZE_BYTES).
 */
export const METADATA_BATCH_SIZE_MAX = 8 * 1024 * 1024

export interface BatchPlace {
  /** Default 0; the log assigns it on append. */
  readonly baseOffset?: number
  /** Default -1; the log assigns it on append. */
  readonly leaderEpoch?: number
  readonly timestampMs: number
}

/** One data batch of framed records. */
export function buildMetadataBatch(values: readonly Buffer[], place: BatchPlace): Buffer {
  return buildBatch(
    values.map((value) => ({ key: null, value })),
    place,
  )
}

/**
 * The first batch of an epoch: LeaderChange, and the voter set where the log does not have it yet.
 */
export function buildEpochStart(
  start: {
    readonly leaderId: number
    readonly voters: VoterSet
    readonly grantingVoters: readonly number[]
    /** Null: kraft.version and voters are not repeated. */
    readonly repeat: { readonly kraftVersion: number; readonly voters: VoterSet } | null
  },
  timestampMs: number,
): Buffer {
  const leaderChange = LeaderChangeMessage.toBuffer(0, {
    version: 0,
    leaderId: start.leaderId,
    voters: start.voters.map(({ id }) => ({ voterId: id })),
    grantingVoters: start.grantingVoters.map((voterId) => ({ voterId })),
  })
  const { repeat } = start
  const drafts = [
    { type: controlTypes.leaderChange, value: leaderChange },
    ...(repeat === null ? [] : quorumDrafts(repeat.kraftVersion, repeat.voters)),
  ]
  return buildControlBatch(drafts, { timestampMs })
}

/** The batch of a change of the voters. */
export function buildVotersBatch(voters: VoterSet, timestampMs: number): Buffer {
  const value = VotersRecord.toBuffer(0, votersToRecord(voters))
  return buildControlBatch([{ type: controlTypes.kraftVoters, value }], { timestampMs })
}

/** The batch that raises kraft.version from 0 to 1. */
export function buildUpgradeBatch(voters: VoterSet, timestampMs: number): Buffer {
  return buildControlBatch(quorumDrafts(1, voters), { timestampMs })
}

/** The control records for kraft.version and the voter set. */
export function quorumDrafts(kraftVersion: number, voters: VoterSet): ControlDraft[] {
  return [
    {
      type: controlTypes.kraftVersion,
      value: KRaftVersionRecord.toBuffer(0, { version: 0, kRaftVersion: kraftVersion }),
    },
    { type: controlTypes.kraftVoters, value: VotersRecord.toBuffer(0, votersToRecord(voters)) },
  ]
}

/** The metadata records of a batch; none for a control batch. */
export function readMetadataRecords(buffer: Buffer, header: BatchHeader): MetadataRecord[] {
  if (isControl(header)) return []
  return readRecords(buffer, header).map(({ value, offset }) => {
    if (value === null) {
      throw new QuorumError('DAMAGED', `Cannot read the metadata record ${offset}: it has no value`)
    }
    return decodeRecord(value)
  })
}

/** The state that control records in the log or a snapshot set: kraft.version and the voters. */
export interface ControlState {
  readonly kraftVersion: number
  /** Null: no record of the voter set yet. */
  readonly voters: VoterSet | null
}

export const noControlState: ControlState = { kraftVersion: 0, voters: null }

/** Returns the state after the batch. Returns the same object if the batch changes nothing. */
export function applyControlBatch(
  controlState: ControlState,
  buffer: Buffer,
  header: BatchHeader,
): ControlState {
  if (!isControl(header)) return controlState
  for (const record of readRecords(buffer, header))
    controlState = applyControlRecord(controlState, readControlRecord(record))
  return controlState
}

function applyControlRecord(
  controlState: ControlState,
  { type, value }: ControlRecord,
): ControlState {
  try {
    if (type === controlTypes.kraftVersion) {
      const { kRaftVersion } = KRaftVersionRecord.decode(new Reader(value), 0)
      return { ...controlState, kraftVersion: kRaftVersion }
    }
    if (type === controlTypes.kraftVoters) {
      return {
        ...controlState,
        voters: votersFromRecord(VotersRecord.decode(new Reader(value), 0)),
      }
    }
    return controlState
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    const message = `Cannot read a control record of type ${type}: ${error.message}`
    throw new QuorumError('DAMAGED', message, error)
  }
}

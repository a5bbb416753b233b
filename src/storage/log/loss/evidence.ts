/**
 * Decides whether a log has lost records: it compares the end that recovery finds with the evidence
 * of how far the log once reached, which is gathered before recovery changes any file. Pure.
 */
import { recoveryTable } from './recovery-table.ts'

/** How far a log had reached before it lost records. */
export interface EndsBeforeLoss {
  /** The former log end offset; 0 if no loss is known. */
  readonly logEnd: number
  /**
   * If some of the lost records were both flushed and committed: their end offset, otherwise 0. No
   * power cut explains such a loss.
   */
  readonly flushedCommittedEnd: number
}

export const NO_LOSS: EndsBeforeLoss = { logEnd: 0, flushedCommittedEnd: 0 }

export interface LossEvidence {
  /** False for an embedded log, which is no replica in a cluster. */
  readonly isReplica: boolean
  /** The log's entries in the checkpoint files of its log dir. A missing entry counts as 0. */
  readonly checkpoints: {
    readonly logStart: number
    readonly recoveryPoint: number
    readonly highWatermark: number
  }
  /** The content of the data loss marker, `highwater.lost`. */
  readonly marker: EndsBeforeLoss
  /**
   * What this process has found already: in an earlier attempt to open the log, or because the
   * partition's directory was gone.
   */
  readonly foundEarlier: EndsBeforeLoss
}

/** Returns what a log that ends at `logEnd` has lost; {@link NO_LOSS} if it is intact. */
export function assessLoss(evidence: LossEvidence, logEnd: number): EndsBeforeLoss {
  const known = knownEnds(evidence)
  const outcome = recoveryTable.logOpened.decide({
    isShort: logEnd < known.logEnd,
    lacksDurableRecords: logEnd < known.flushedCommittedEnd,
  })
  switch (outcome) {
    case 'intact':
      return NO_LOSS
    case 'markShort':
      return { logEnd: known.logEnd, flushedCommittedEnd: 0 }
    case 'markDurableLoss':
      return known
  }
}

function knownEnds({ isReplica, checkpoints, marker, foundEarlier }: LossEvidence): EndsBeforeLoss {
  const { logStart, recoveryPoint, highWatermark } = checkpoints
  const flushedCommittedEnd = Math.max(
    Math.min(recoveryPoint, highWatermark),
    marker.flushedCommittedEnd,
    foundEarlier.flushedCommittedEnd,
  )
  // An embedded log may truncate below its high watermark, and updates that checkpoint only later.
  // So only its recovery point is reliable.
  const checkpointedEnd = isReplica
    ? Math.max(logStart, recoveryPoint, highWatermark)
    : recoveryPoint
  const logEnd = Math.max(checkpointedEnd, marker.logEnd, foundEarlier.logEnd, flushedCommittedEnd)
  return { logEnd, flushedCommittedEnd }
}

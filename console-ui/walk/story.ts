/** The words of the walk. They are written for a reader who does not know Kafka. */
import type { WalkedRecord, WalkSettings, WalkStep } from '../state/contract.ts'

export function tell(
  { kind, node }: WalkStep,
  { settings, error, offset }: WalkedRecord,
): { title: string; text: string } {
  const place = settings.flushBeforeAck ? 'on its disk' : 'in memory'
  switch (kind) {
    case 'sent':
      return {
        title: `Sent to node ${node}, the leader`,
        text: `The producer is the program that writes. All its writes to this log go to one node, the leader.${settings.acks === '0' ? ' With acks=0 it expects no answer.' : ''}`,
      }
    case 'appended':
      return {
        title: `In the page cache of node ${node}`,
        text: `The leader gives it the number (offset) ${offset} and appends it to its newest log file, a segment. The operating system keeps those bytes in memory, in its page cache. They are not on disk yet.`,
      }
    case 'copied':
      return {
        title: `Copied by node ${node}`,
        text: 'This follower fetches the record over the network and appends it to its own segment, through its own page cache. The leader learns of this only with the next fetch.',
      }
    case 'committed':
      return {
        title: 'Committed: high watermark moves',
        text: `The leader now knows that every replica in sync has the record ${place}. The high watermark moves past it, and from now on consumers may read it.`,
      }
    case 'acked':
      return {
        title: 'The producer gets its ack',
        text: `The acknowledgement (ack) says that ${settings.acks === 'all' ? 'every replica in sync' : 'the leader'} has the record ${place}.${settings.flushBeforeAck ? '' : ' It did not wait for any disk.'}`,
      }
    case 'failed':
      return { title: 'The producer gets an error', text: error ?? '' }
    case 'read':
      return {
        title: 'A consumer reads it',
        text: 'A consumer is a program that reads. It gets records up to the high watermark, never beyond, whether or not the producer has its ack.',
      }
    case 'flushed':
      return {
        title: `Flushed to the disk of node ${node}`,
        text: `A flush (fdatasync) has finished, so this copy survives a power cut.${settings.flushBeforeAck ? '' : ' Nobody waited for it.'}`,
      }
  }
}

/** What the chosen settings mean, in two sentences. */
export function promiseOf({ acks, flushBeforeAck, minInSync }: WalkSettings): string {
  const place = flushBeforeAck
    ? 'on disk, because flush.before.ack is on'
    : 'in memory. It does not wait for a disk'
  if (acks === '0')
    return 'The producer waits for nothing, and never learns whether the record arrived.'
  if (acks === '1')
    return `The producer gets its answer (ack) when the leader alone has the record ${place}.`
  const refusal =
    minInSync > 1 ? ` With fewer than ${minInSync} in sync, the write is refused.` : ''
  return `The producer gets its answer (ack) when every replica in sync has the record ${place}.${refusal}`
}

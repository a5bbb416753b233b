import { RESTORE_MARK } from '../../restore-mark.ts'
import { bool, int, list, text } from '../definition.ts'

const throttled = {
  wanted: "'*', or a list of partition:broker pairs",
  allows: (items: readonly string[]): boolean => {
    if (items.length === 1 && items[0] === '*') return true
    return items.every((item, i) => {
      return /^\d+:\d+$/.test(item) || (item === '' && i === items.length - 1)
    })
  },
}

/** Replication, leader election, and the restore from a backup. */
export const topicReplicationConfigs = {
  'min.insync.replicas': int(1, {
    min: 1,
    doc: 'How many replicas must be in sync for a write with acks=all; a partition with fewer replicas needs all that it has. With three replicas, 2 lets one of them fail without stopping writers or risking acknowledged records.',
  }),
  'unclean.leader.election.enable': bool(false, {
    doc: 'Lets a replica that is out of sync become leader when no other is left: the partition is available again, and acknowledged records may be lost.',
  }),
  'leader.replication.throttled.replicas': list([], {
    rule: throttled,
    doc: 'Replicas whose outgoing replication is limited to leader.replication.throttled.rate, as partition:broker pairs, or * for all. The limit applies only while a replica is out of sync.',
  }),
  'follower.replication.throttled.replicas': list([], {
    rule: throttled,
    doc: 'Replicas whose incoming replication is limited to follower.replication.throttled.rate, as partition:broker pairs, or * for all. The limit applies only while a replica is out of sync.',
  }),
  'highwater.restoring': text(null, {
    origin: 'Highwater',
    pattern: RESTORE_MARK,
    wanted: 'TOPIC/POINT/EPOCH',
    doc: 'Present while the command `highwater backup restore --topic` fills the topic, which clients cannot use until then. The command creates the topic with it and removes it at the end.',
  }),
}

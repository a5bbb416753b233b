/**
 * Checks on hanging or slow disks, on stalled commits, and on replicas that have left the in-sync
 * set because of their disk. Pure.
 */
import { manualPage, stalledCommitsText } from '#foundation/base'
import { degradedDiskText, handedOverText } from '#client/admin'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkStalls({ stalls }: ClusterFacts): Finding[] {
  const page = manualPage('docs/operations/disks.md', 'A slow or hanging disk')
  return [
    ...findingOf(stalls.hangingDisks.map(degradedDiskText), {
      check: 'disk-hanging',
      severity: 'critical',
      problem: 'A disk does not answer: what only it holds cannot be written',
      advice: `Look at the volume and the kernel's log, and stop no other node (${page})`,
    }),
    ...findingOf(stalls.stalledPartitions.map(stalledCommitsText), {
      check: 'commits-stalled',
      severity: 'critical',
      problem: 'Commits stand still: producers wait, and consumers get nothing new',
      advice:
        'Look at the disk and the network of the broker that they wait for, and bring back the replicas that are out of sync',
    }),
    ...findingOf(stalls.steppedAside.map(handedOverText), {
      check: 'stepped-aside',
      severity: 'warning',
      problem: 'Replicas have left the in-sync sets, because their disk held up the others',
      advice: `Fix or replace the disk. They come back by themselves once it has worked for a while (${page})`,
    }),
    ...findingOf(stalls.slowDisks.map(degradedDiskText), {
      check: 'disk-slow',
      severity: 'note',
      problem: 'A disk is slow now, and so are the writes that wait for it',
      advice: `Compare the load with the volume's limits, and see who else uses it (${page})`,
    }),
  ]
}

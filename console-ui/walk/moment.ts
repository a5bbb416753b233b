/** Where the record is after some steps, and what it would survive there. Pure. */
import type {
  PartitionReplicas,
  Replica,
  Survival,
  WalkedRecord,
  WalkStep,
} from '../state/contract.ts'

/** The partition after the given steps of the record. */
export function partitionAfter(
  { before, offset }: WalkedRecord,
  steps: readonly WalkStep[],
): PartitionReplicas {
  const end = offset + 1
  const did = (node: number, ...kinds: Array<WalkStep['kind']>): boolean =>
    steps.some((step) => step.node === node && kinds.includes(step.kind))
  return {
    ...before,
    highWatermark: steps.some(({ kind }) => kind === 'committed') ? end : before.highWatermark,
    replicas: before.replicas.map((it) => ({
      ...it,
      logEnd: did(it.node, 'appended', 'copied') ? end : it.logEnd,
      durableEnd: did(it.node, 'flushed') ? end : it.durableEnd,
    })),
  }
}

const WHY = {
  takeover: {
    kept: 'A follower takes over, and each one in sync has it.',
    'may lose': 'A follower that lacks it may take over.',
    lost: 'A follower takes over, and none has it.',
  },
  memory: {
    kept: 'The page cache outlives the process.',
    'may lose': 'Not every node has it.',
    lost: 'No node has it.',
  },
  disk: {
    kept: 'It is on the disk of every replica in sync.',
    'may lose': 'A node without it on disk may lead afterwards.',
    lost: 'Memory is wiped, and it was not flushed.',
  },
}

/** Any replica in sync may lead after a failure, and the others then drop what the new leader lacks. */
export function survivalAt({ replicas }: PartitionReplicas, offset: number): Survival[] {
  const followers = replicas.filter(({ state }) => state === 'in sync')
  const inSync = replicas.filter(({ state }) => state === 'in sync' || state === 'leader')
  const judge = (title: string, candidates: readonly Replica[], by: keyof typeof WHY): Survival => {
    const ends = candidates.map((it) => (by === 'disk' ? it.durableEnd : it.logEnd))
    if (ends.length === 0 || ends.includes(null)) {
      return { title, verdict: 'unknown', sentence: 'A node does not answer.' }
    }
    const having = ends.filter((end) => (end ?? 0) > offset).length
    const verdict = having === ends.length ? 'kept' : having === 0 ? 'lost' : 'may lose'
    return { title, verdict, sentence: WHY[by][verdict] }
  }
  if (followers.length === 0) {
    return [
      judge('The process is killed', inSync, 'memory'),
      judge('All nodes lose power', inSync, 'disk'),
    ]
  }
  return [
    judge('The leader is killed or loses power', followers, 'takeover'),
    judge('All nodes lose power', inSync, 'disk'),
  ]
}

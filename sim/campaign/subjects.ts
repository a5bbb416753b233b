/** What each profile is best at testing, and the weights that follow from a change of the code. */
import { execFileSync } from 'node:child_process'
import type { ProfileName } from '../simulations.ts'

/** The beginnings of paths. Whole nodes run nearly all of `src/`, so imports would not tell them apart. */
export const SUBJECTS: Readonly<Record<ProfileName, string>> = {
  storage: 'sim/storage src/storage/log src/kafka/records src/app/node/storage',
  cluster:
    'sim/cluster src/broker/replication src/broker/controller src/broker/quorum src/kafka/metadata src/app/node src/broker/server',
  transactions:
    'sim/cluster/transactions src/broker/coordinators/transactions src/broker/partition-leader/transactions src/storage/log',
  disks:
    'sim/cluster/disks src/storage/log src/app/node/storage src/broker/replication/log-verification',
  cuts: 'sim/cluster/cuts src/storage/log src/broker/replication src/broker/controller/partitions',
  'transaction-cuts':
    'sim/cluster/cuts src/broker/coordinators/transactions src/broker/partition-leader/transactions src/storage/log',
  groups: 'sim/groups src/broker/coordinators src/broker/partition-leader/share',
  queue:
    'sim/queue src/libraries/queue src/client src/broker/partition-leader/share src/broker/coordinators/share-state',
  registry: 'sim/registry src/broker/registry src/kafka/schemas',
  replicated: 'sim/replicated src/libraries/replicated-log src/libraries/state-machine src/client',
  join: 'sim/join src/app/node/cluster src/app/node/storage src/broker/quorum',
  degraded: 'sim/cluster/degraded src/broker/liveness src/storage/log/disk src/broker/replication',
  slow: 'sim/cluster/slow.ts sim/cluster/stalls.ts src/broker/liveness src/kafka/rpc',
  overload:
    'sim/overload src/broker/server/admission src/broker/server/connections src/broker/server/fetch',
  outage: 'sim/outage src/broker/controller/partitions src/broker/replication/log-verification',
  security: 'sim/security src/kafka/security',
  requests: 'sim/requests src/kafka/protocol src/kafka/codec src/broker/server/handlers',
  backup: 'sim/backup src/operations/backup src/storage/archive',
  compaction: 'sim/compaction src/storage/log/compaction',
  quorum: 'sim/quorum src/broker/quorum/core',
  embedded: 'sim/embedded src/libraries/embedded-log src/libraries/state-machine src/storage/log',
  'embedded-store':
    'sim/store src/libraries/store src/libraries/state-machine src/libraries/embedded-log',
  'replicated-store':
    'sim/store src/libraries/store src/libraries/state-machine src/libraries/replicated-log src/client/transactional',
  'store-on-kafka':
    'sim/store src/libraries/store src/libraries/replicated-log src/client/transactional',
}

const WITHOUT_NODES: readonly ProfileName[] = ['compaction', 'quorum', 'embedded', 'embedded-store']
/** The weight of the profile whose subject has changed most. One without a change has 1. */
const WEIGHT_MAX = 5

export function hasWholeNodes(profile: ProfileName): boolean {
  return !WITHOUT_NODES.includes(profile)
}

/** How many lines of each file differ between the commit and the work tree. Throws if git fails. */
export function changedLines(commit: string): Map<string, number> {
  const args = ['diff', '--numstat', '--no-renames', '-z', '--end-of-options', commit, '--']
  const text = execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity })
  const rows = text.matchAll(/(\d+)\t(\d+)\t([^\0]+)\0/g)
  return new Map(
    Array.from(rows, ([, added, removed, path = '']) => [path, Number(added) + Number(removed)]),
  )
}

/** The root keeps a small change from vanishing beside a large one. */
export function weightsOf(
  profiles: readonly ProfileName[],
  changes: ReadonlyMap<string, number>,
): Map<ProfileName, number> {
  const code = [...changes].filter(([path]) => /(?<!\.test|\.fixture)\.ts$/.test(path))
  const sizes = profiles.map((profile) => {
    const subjects = SUBJECTS[profile].split(' ')
    const own = code.filter(([path]) => subjects.some((it) => `${path}/`.startsWith(`${it}/`)))
    return Math.sqrt(own.reduce((sum, [, lines]) => sum + lines, 0))
  })
  const largest = Math.max(1, ...sizes)
  return new Map(
    profiles.map((it, index) => [it, 1 + ((WEIGHT_MAX - 1) * (sizes[index] ?? 0)) / largest]),
  )
}

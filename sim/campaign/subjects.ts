/** What each profile is best at testing, and the weights that follow from a change of the code. */
import { execFileSync } from 'node:child_process'
import type { ProfileName } from '../simulations.ts'

/** The beginnings of paths. Whole nodes run nearly all of `src/`, so imports would not tell them apart. */
export const SUBJECTS: Readonly<Record<ProfileName, string>> = {
  storage: 'sim/storage src/log src/records src/node/storage',
  cluster: 'sim/cluster src/replication src/controller src/quorum src/metadata src/node src/server',
  transactions:
    'sim/cluster/transactions src/coordinators/transactions src/partition-leader/transactions src/log',
  disks: 'sim/cluster/disks src/log src/node/storage src/replication/log-verification',
  cuts: 'sim/cluster/cuts src/log src/replication src/controller/partitions',
  'transaction-cuts':
    'sim/cluster/cuts src/coordinators/transactions src/partition-leader/transactions src/log',
  groups: 'sim/groups src/coordinators src/partition-leader/share',
  queue: 'sim/queue src/queue src/client src/partition-leader/share src/coordinators/share-state',
  registry: 'sim/registry src/registry src/formats',
  replicated: 'sim/replicated src/replicated src/machine src/client',
  join: 'sim/join src/node/cluster src/node/storage src/quorum',
  degraded: 'sim/cluster/degraded src/liveness src/log/disk src/replication',
  slow: 'sim/cluster/slow.ts sim/cluster/stalls.ts src/liveness src/rpc',
  overload: 'sim/overload src/server/admission src/server/connections src/server/fetch',
  outage: 'sim/outage src/controller/partitions src/replication/log-verification',
  security: 'sim/security src/security',
  requests: 'sim/requests src/protocol src/wire src/server/handlers',
  backup: 'sim/backup src/backup src/archive',
  compaction: 'sim/compaction src/log/compaction',
  quorum: 'sim/quorum src/quorum/core',
  embedded: 'sim/embedded src/embedded src/machine src/log',
  'embedded-store': 'sim/store src/store src/machine src/embedded',
  'replicated-store': 'sim/store src/store src/machine src/replicated src/client/transactional',
  'store-on-kafka': 'sim/store src/store src/replicated src/client/transactional',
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

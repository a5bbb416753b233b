/**
 * What a seed decides in the requests profile.
 *
 * Faults. The requests themselves. Between their rounds, and once more after the last, time skips,
 * the controller's node dies and comes back, or all nodes restart.
 *
 * Checks. `watch.ts` has what no node may do, and `operator.ts` what must work afterwards.
 */
import { World } from '#foundation/simulated'
import { GROUP_VERSION, SHARE_VERSION, TRANSACTION_VERSION } from '#kafka/metadata'
import { calmCluster, LOG_DIR, withDefaultTimeouts } from '../cluster/profile.ts'
import type { ClusterPlan } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

export const LOG_DIRS = [LOG_DIR, '/more']
const REQUESTS_PER_SEED = 2_000

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

export interface RequestsProfile extends ClusterPlan {
  readonly seed: number
  readonly featureLevels: Readonly<Record<string, number>>
  /** The number of requests. */
  readonly operations: number
  /** How many faults come between the requests. */
  readonly faults: number
  /** The share of the requests that get extreme values. The others build the state that those meet. */
  readonly extremeShare: number
}

export function drawRequests(seed: number, bounds: ProfileBounds = {}): RequestsProfile {
  const prng = new World({ seed }).prng('requests profile')
  const { nodes, disk } = calmCluster(prng.pick([1, 3]), {
    'log.dirs': LOG_DIRS.join(','),
    'log.flush.before.ack': String(prng.chance(0.5)),
    'auto.create.topics.enable': String(prng.chance(0.3)),
    'group.initial.rebalance.delay.ms': String(prng.pick([0, 0, 50])),
    'group.streams.initial.rebalance.delay.ms': '0',
    'group.streams.assignment.interval.ms': '0',
    ...(prng.chance(0.5) && AUTHORIZER),
  })
  return {
    seed,
    nodes: withDefaultTimeouts(nodes),
    disk,
    featureLevels: {
      [GROUP_VERSION]: 1,
      [SHARE_VERSION]: 2,
      [TRANSACTION_VERSION]: prng.pick([1, 2, 2]),
    },
    operations: Math.min(REQUESTS_PER_SEED, bounds.operationsMax ?? Infinity),
    faults: Math.min(prng.int(0, 3), bounds.faultsMax ?? Infinity),
    extremeShare: prng.pick([0.3, 0.5, 0.7]),
  }
}

export function describeRequests(profile: RequestsProfile): string {
  const { nodes, operations, faults, extremeShare, featureLevels } = profile
  const settings = [...Object.entries(featureLevels), ...(nodes[0]?.properties ?? [])]
  return `nodes=${nodes.length} requests=${operations} faults=${faults} extreme=${extremeShare} ${settings.map((pair) => pair.join('=')).join(' ')}`
}

/** What a seed decides for a store. Machines and faults are those of the profile of its log. */
import { World } from '#foundation/simulated'
import { drawEmbedded } from '../embedded/profile.ts'
import type { EmbeddedProfile } from '../embedded/profile.ts'
import { TIMEOUT_MS } from '../replicated/full-nodes.ts'
import { drawReplicated, SMALL_RESERVE } from '../replicated/profile.ts'
import type { ReplicatedProfile } from '../replicated/profile.ts'
import type { ProfileBounds } from '../seeds.ts'
import { drawPipeline } from './pipeline/plan.ts'
import type { PipelinePlan } from './pipeline/plan.ts'

export const DAY_MS = 86_400_000

/** What happens to an outbox after the faults: see `stories.ts`. */
export type Story = 'kill' | 'pause' | 'close' | 'fail' | 'forget'

export interface StorePlan {
  /** In each program. */
  readonly callers: number
  /** The longest pause between two calls of a caller. */
  readonly thinkMs: number
  readonly keepIdsMs: number
  readonly sizeBytesMax: number
  readonly snapshotBytes: number
  readonly erases: boolean
  /** The wall clock of the first program jumps again and again, by up to a year. */
  readonly hasWrongClock: boolean
  /** After the other faults, the disks fill up. */
  readonly fillsDisks: boolean
  /** All programs write one database, and not one each. */
  readonly sharesProjection: boolean
  /** That a function which writes sends a message, and then another. */
  readonly sendChance: number
  /** Of the outbox whose order does not matter. */
  readonly concurrency: number
  readonly story: Story | null
  /** So many openings come before the first with a `done`. */
  readonly openingsWithoutDone: number
  /** The store is there before the programs, in version 1 of its format. */
  readonly needsMigration: boolean
  /** If it is set, the programs are those of `pipeline/`. Of the rest, they use `snapshotBytes` and `hasWrongClock`. */
  readonly pipeline: PipelinePlan | null
  /** Three programs or more play `rolling-deploy.ts` after the faults. */
  readonly rollsDeploy: boolean
}

export interface EmbeddedStoreProfile extends EmbeddedProfile {
  readonly store: StorePlan
}

export interface ReplicatedStoreProfile extends ReplicatedProfile {
  readonly store: StorePlan
  /** From which share of the time for faults on the brokers seem to lack conditional appends. Null is never. */
  readonly kafkaFrom: number | null
}

/** @param gapMs the mean time between two calls of a program */
function drawPlan(seed: number, gapMs: number, stories: readonly (Story | null)[]): StorePlan {
  const prng = new World({ seed }).prng('store plan')
  const callers = prng.pick([1, 2, 4])
  const plan = {
    callers,
    thinkMs: 2 * gapMs * callers,
    keepIdsMs: prng.pick([1_000, 1_000, 2_500, DAY_MS]),
    sizeBytesMax: prng.pick([4_096, 2 ** 24, 2 ** 24]),
    snapshotBytes: prng.pick([1_000, 4_000, 2 ** 22]),
    erases: prng.chance(0.25),
    hasWrongClock: prng.chance(0.5),
    fillsDisks: prng.chance(0.25),
    sharesProjection: prng.chance(0.4),
    sendChance: prng.pick([0, 0.1, 0.2, 0.3, 0.4]),
    concurrency: prng.pick([2, 3, 50]),
    openingsWithoutDone: prng.pick([0, 0, 3, 6]),
    needsMigration: prng.chance(0.3),
    pipeline: drawPipeline(seed),
  }
  // A full store would refuse the story's messages.
  const story = plan.sizeBytesMax > 2 ** 20 ? prng.pick(stories) : null
  return { ...plan, story, rollsDeploy: prng.chance(0.4) }
}

/** Its faults lie further apart than the log's, so that ids grow old between them. */
export function drawEmbeddedStore(seed: number, bounds: ProfileBounds = {}): EmbeddedStoreProfile {
  const log = drawEmbedded(seed, bounds)
  const [fromMs, toMs] = log.faultGapMs
  const store = drawPlan(seed, 100, ['forget', null, null, null, null])
  return { ...log, machine: null, faultGapMs: [fromMs, 5 * toMs], store }
}

function drawKafkaFrom(seed: number): number | null {
  const prng = new World({ seed }).prng('store brokers')
  const dice = prng.float()
  if (dice < 0.6) return null
  return dice < 0.7 ? 0 : prng.int(1, 9) / 10
}

export function drawReplicatedStore(
  seed: number,
  bounds: ProfileBounds = {},
): ReplicatedStoreProfile {
  const profile = drawReplicated(seed, bounds)
  const store = drawPlan(seed, 400, ['kill', 'pause', 'pause', 'close', 'fail', null, null, null])
  return {
    ...profile,
    nodes: profile.nodes.map((node) => ({
      ...node,
      properties: new Map([...node.properties, SMALL_RESERVE]),
    })),
    // A broker's clock that goes back by minutes would delay the timers as long.
    faultKinds: profile.faultKinds.filter((it) => it !== 'clockJump' || store.pipeline === null),
    log: { ...profile.log, mode: 'shared', ...(store.fillsDisks && { timeoutMs: TIMEOUT_MS }) },
    store,
    kafkaFrom: drawKafkaFrom(seed),
  }
}

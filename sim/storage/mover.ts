/** An operator who keeps moving replicas between the two log dirs while the clients work. */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
  errorCodes,
} from '#kafka/protocol'
import type { SimClient } from '../client.ts'
import { ONLY_NODE } from '../operation.ts'
import { Violation } from '../violation.ts'
import type { Workload } from '../workload.ts'
import type { ClusterOfOne } from './cluster-of-one.ts'
import type { Nemesis } from './nemesis.ts'
import { checkExcuse, UNKNOWN_TOPIC_CODES } from './operation.ts'
import { pickPartition } from './producing.ts'
import type { Profile } from './profile.ts'
import type { Shadow } from './shadow.ts'
import { clientOf } from './workload.ts'

const LOG_DIRS = ['/data/a', '/data/b']
const MOVES_MAX = 60
const ENDED_MS_MAX = 120_000
/** The copy of a move, or the source after its commit. */
const TRACE = /-future$|\.6d6f7665[0-9a-f]{24}-delete$/

/**
 * Gives four seeds in ten a second log dir and moves. It has its own generator and comes last, so
 * that the other seeds stay as they were.
 */
export function withMoves(profile: Profile): Profile {
  const prng = new World({ seed: profile.seed }).prng('moves')
  if (!prng.chance(0.4)) return profile
  const properties = new Map(profile.properties).set('log.dirs', LOG_DIRS.join(','))
  if (prng.chance(0.5)) {
    const rate = prng.pick([50_000, 500_000]) * (profile.hasLargeCommits ? 100 : 1)
    properties.set('replica.alter.log.dirs.io.max.bytes.per.second', String(rate))
  }
  return { ...profile, logDirs: LOG_DIRS, properties, moveGapMs: prng.pick([20, 80, 300]) }
}

export class Mover {
  readonly #cluster: ClusterOfOne
  readonly #shadow: Shadow
  readonly #nemesis: Nemesis
  readonly #client: SimClient
  readonly #prng: Prng

  constructor(world: World, cluster: ClusterOfOne, shadow: Shadow, nemesis: Nemesis) {
    this.#cluster = cluster
    this.#shadow = shadow
    this.#nemesis = nemesis
    this.#client = clientOf(world.machine('operator').process('mover'))
    this.#prng = world.prng('mover')
  }

  async run(gapMsMax: number, workload: Workload<Shadow>): Promise<void> {
    for (let moves = 0; moves < MOVES_MAX;) {
      await this.#client.sleep(this.#prng.float() * gapMsMax)
      if (workload.isDone) return
      const target = pickPartition(this.#shadow, this.#prng)
      if (target === null || !this.#cluster.isUp) continue
      moves += 1
      // After a restart the node must come back, so no new fault may come until it has.
      if (!workload.isPaused) this.#nemesis.aimAtMove(this.#prng)
      if (this.#prng.chance(0.15)) await this.#ask('__consumer_offsets', this.#prng.int(0, 1))
      else await this.#ask(target.topic.name, target.index)
    }
  }

  /** Without faults every move ends, and leaves nothing behind. Throws {@link Violation}. */
  async checkAllEnd(): Promise<void> {
    const { disk } = this.#cluster.machine.process('looker').io
    for (let waitedMs = 0; ; waitedMs += 500) {
      const names = LOG_DIRS.flatMap((dir) => disk.list(dir).map(({ name }) => `${dir}/${name}`))
      const traces = names.filter((name) => TRACE.test(name))
      if (traces.length === 0) return
      if (waitedMs > ENDED_MS_MAX) throw new Violation('move', `${traces.join(', ')} stays`)
      await this.#client.sleep(500)
    }
  }

  async #ask(name: string, index: number): Promise<void> {
    const { volume } = this.#cluster.machine
    const others = LOG_DIRS.filter((dir) => !volume.has(`${dir}/${name}-${index}`))
    // A request for the present log dir cancels a running move.
    const path = this.#prng.pick(others.length > 0 && this.#prng.chance(0.7) ? others : LOG_DIRS)
    this.#client.process.world.note(`program: move ${name}-${index} to ${path}`)
    const reply = await this.#client.send(
      ONLY_NODE,
      AlterReplicaLogDirsRequest,
      AlterReplicaLogDirsResponse,
      { dirs: [{ path, topics: [{ name, partitions: [index] }] }] },
    )
    if (reply.kind !== 'answer') return
    const errorCode = reply.answer.results[0]?.partitions[0]?.errorCode ?? -1
    // The topic may have gone, and the name may be taken by what a crash has left of an older one.
    const { REPLICA_NOT_AVAILABLE, KAFKA_STORAGE_ERROR } = errorCodes
    if ([0, REPLICA_NOT_AVAILABLE, KAFKA_STORAGE_ERROR].includes(errorCode)) return
    if (!UNKNOWN_TOPIC_CODES.has(errorCode)) checkExcuse(this.#shadow, null, 'a move', errorCode)
  }
}

/** What the clients of a run share: the cluster, what exists in it, and the counts of the report. */
import { present, ZERO_UUID } from '#foundation/base'
import type { MetadataImage } from '#kafka/metadata'
import type { Api } from '#kafka/protocol'
import { controllerHandlers, handlers } from '#broker/server'
import type { RunningNode } from '#app/node'
import { CONTROLLER_PORT, KAFKA_PORT } from '../cluster/profile.ts'
import { ClusterScene } from '../cluster/scene.ts'
import type { RealValues } from './extremes.ts'
import type { RequestsProfile } from './profile.ts'

/** The operator creates these, also when a round has deleted them. */
export const TOPICS = ['orders', 'jobs']
export const DEAD_LETTERS = 'dlq.jobs'
export const SHARE_GROUP = 'workers'
/** No client knows of this topic, so its records must stay. */
export const BYSTANDER = 'bystander'
/** The id of a broker, or of a voter, that exists only in the requests. */
export const STRANGER = 9

/** An API in one version, on one kind of listener. */
export interface Call {
  readonly api: Api
  readonly version: number
  readonly port: number
}

function callsOf(served: ReadonlyArray<{ readonly api: Api }>, port: number): Call[] {
  return served.flatMap(({ api }) => {
    const [first, last] = api.versions
    return Array.from({ length: last - first + 1 }, (_, at) => ({ api, version: first + at, port }))
  })
}

/** All that a node serves. */
export const CALLS = [
  ...callsOf(handlers, KAFKA_PORT),
  ...callsOf(controllerHandlers, CONTROLLER_PORT),
]

export class Scene extends ClusterScene<RequestsProfile> implements RealValues {
  /** The group, member and transactional ids that clients have used. */
  readonly names: string[] = [SHARE_GROUP]
  readonly #prng = this.world.prng('scene')
  #deck: Call[] = []

  /** Clients look into this node for ids and epochs, which is cheaper than asking for them. */
  get node(): RunningNode {
    return present(this.cluster.nodes.find(({ isUp }) => isUp)?.running, 'A node is up')
  }

  get image(): MetadataImage {
    return this.node.metadata.image
  }

  get nodeIds(): number[] {
    return this.cluster.nodes.map(({ id }) => id)
  }

  /** Deals the calls like cards, so that each comes once before any comes twice. */
  nextCall(): Call {
    if (this.#deck.length === 0) this.#deck = [...CALLS]
    const [call] = this.#deck.splice(this.#prng.int(0, this.#deck.length - 1), 1)
    if (this.#deck.length === 0) this.count('passes through all APIs and versions')
    return present(call, 'The deck has a card')
  }

  name(): string {
    return this.#prng.chance(0.5) ? this.#prng.pick(this.names) : this.#anyTopic().name
  }

  topicId() {
    return this.#anyTopic().id
  }

  #anyTopic() {
    const topics = [...this.image.topics].filter(({ name }) => name !== BYSTANDER)
    return topics.length === 0 ? { name: '', id: ZERO_UUID } : this.#prng.pick(topics)
  }
}

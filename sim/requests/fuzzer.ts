/** A client that plays one persona after another. Between the calls of its routine it makes any other. */
import type { Prng } from '#foundation/base'
import type { SimProcess } from '#foundation/simulated'
import { shareKeyOf } from '#kafka/coordinator-records/share-state'
import {
  coordinatorPartition,
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '#kafka/metadata'
import { decodeResponse, encodeRequest, openResponse, writeConsumerProtocol } from '#kafka/protocol'
import { CONTROLLER_PORT, KAFKA_PORT } from '../cluster/profile.ts'
import { Draft } from './drafts.ts'
import type { AnyMessage, Slot } from './drafts.ts'
import { makeExtreme, withBadBytes } from './extremes.ts'
import { Line } from './line.ts'
import { Persona } from './persona.ts'
import type { Answer } from './persona.ts'
import { CALLS, STRANGER } from './scene.ts'
import type { Call, Scene } from './scene.ts'
import { soundValue } from './sound-values.ts'
import type { Sender } from './sound-values.ts'

/** A request may ask to wait for weeks. Hanging up on it is a test too. */
const PATIENCE_MS = 150
const NEW_PERSONA_CHANCE = 0.025
const ROUTINE_CHANCE = 0.5
const WRONG_NODE_CHANCE = 0.05
const LENGTH_SIZE = 4

/**
 * The fields in which a replica, a leader or a registering node says who it is. They never name a
 * node of the cluster: Raft and replication rest on true answers from those, and ACLs protect that.
 */
const IDENTITY = /\.(replicaId|leaderId)$|^(\w+Registration|UpdateRaftVoter)\.\w+Id$/

const brokerCalls = Map.groupBy(
  CALLS.filter(({ port }) => port === KAFKA_PORT),
  ({ api }) => api.name,
)
const forwardable = CALLS.filter(
  ({ api, port }) => port === CONTROLLER_PORT && brokerCalls.has(api.name),
)

export class Fuzzer implements Sender {
  readonly scene: Scene
  readonly prng: Prng
  me: Persona
  readonly #process: SimProcess
  readonly #lines = new Map<string, Line>()

  constructor(scene: Scene, process: SimProcess) {
    this.scene = scene
    this.prng = scene.world.prng(process.name)
    this.#process = process
    this.me = this.#newPersona()
  }

  /** Sends one request, and learns from its answer. */
  async step(): Promise<void> {
    const { scene, prng } = this
    if (prng.chance(NEW_PERSONA_CHANCE)) this.me = this.#newPersona()
    const isRoutine = prng.chance(ROUTINE_CHANCE)
    const call = isRoutine ? prng.pick(brokerCalls.get(this.me.nextApi()) ?? []) : scene.nextCall()
    const { api, version, port } = call
    const line = await this.#lineTo(this.#nodeFor(call), port)
    if (line === null) return
    scene.count('requests')
    const frame = await line.exchange(this.#frameOf(call), PATIENCE_MS)
    if (frame === null) return
    scene.count('answers')
    const answer = decodeResponse(api.response, version, openResponse(frame)) as Answer
    const reached = this.me.learn(api.name, answer)
    if (reached !== null) scene.count(reached)
  }

  embed(message: AnyMessage): Buffer {
    const version = this.prng.int(...message.versions)
    return writeConsumerProtocol(message, version, this.#draft(message.name, message, version, 0.1))
  }

  forward(): Buffer {
    return this.#frameOf(this.prng.pick(forwardable)).subarray(LENGTH_SIZE)
  }

  #newPersona(): Persona {
    const me = new Persona(this.prng)
    this.scene.names.push(me.groupId, me.ownId, me.transactionalId)
    return me
  }

  #frameOf({ api, version, port }: Call): Buffer {
    const name = api.name === 'Fetch' && port === CONTROLLER_PORT ? 'QuorumFetch' : api.name
    const draft = this.#draft(name, api.request, version, this.scene.profile.extremeShare)
    const header = { correlationId: 0, clientId: this.me.clientId }
    return withBadBytes(Buffer.concat(encodeRequest(api.request, version, header, draft)))
  }

  #draft(name: string, message: AnyMessage, version: number, extremeChance: number): unknown {
    const { scene, prng } = this
    const { value, slots } = new Draft(name, message, version, (path) => soundValue(this, path))
    const count = slots.length > 0 && prng.chance(extremeChance) ? prng.pick([1, 1, 1, 2, 3]) : 0
    for (let i = 0; i < count; i++) makeExtreme(prng, this.#honest(prng.pick(slots)), scene)
    if (scene.world.trace.isRecording) {
      const shown = JSON.stringify(value, shortened)
      scene.world.note(`${this.#process.name}: ${name} ${version} ${shown}`)
    }
    return value
  }

  /** See {@link IDENTITY}. */
  #honest(slot: Slot): Slot {
    if (!IDENTITY.test(slot.path)) return slot
    const isTaken = (value: unknown): boolean => this.scene.nodeIds.some((id) => id === value)
    return { ...slot, set: (value) => slot.set(isTaken(value) ? STRANGER : value) }
  }

  /** Mostly the node that a real client would ask. */
  #nodeFor(call: Call): number {
    const { scene, prng } = this
    const { nodeIds, node } = scene
    const right = call.port === KAFKA_PORT ? this.#brokerFor(call) : node.parts.quorum.leaderId
    const isKnown = typeof right === 'number' && nodeIds.includes(right)
    return isKnown && !prng.chance(WRONG_NODE_CHANCE) ? right : prng.pick(nodeIds)
  }

  #brokerFor({ api: { name } }: Call): number | undefined {
    const { topics } = this.scene.image
    const { groupId, transactionalId, topic, partition } = this.me
    const own = topics.byName(topic)
    const coordinatorOf = (internal: string, key: string): number | undefined => {
      const partitions = topics.byName(internal)?.partitions
      return partitions?.[coordinatorPartition(key, partitions.length)]?.leader
    }
    if (name.includes('ShareGroupState')) {
      const key = own && shareKeyOf({ groupId, topicId: own.id, partition })
      return coordinatorOf(SHARE_STATE_TOPIC, key ?? '')
    }
    if (/Group|^Heartbeat|Offset(Commit|Fetch|Delete)/.test(name)) {
      return coordinatorOf(OFFSETS_TOPIC, groupId)
    }
    if (/Txn$|Transactions|InitProducerId/.test(name)) {
      return coordinatorOf(TRANSACTIONS_TOPIC, transactionalId)
    }
    return own?.partitions[partition]?.leader
  }

  async #lineTo(nodeId: number, port: number): Promise<Line | null> {
    const key = `${nodeId}:${port}`
    const known = this.#lines.get(key)
    if (known?.isOpen === true) return known
    const line = await Line.open(this.#process.io, `node${nodeId}`, port)
    if (line !== null) this.#lines.set(key, line)
    return line
  }
}

/** Keeps a request's line in the trace short. */
function shortened(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key]
  if (Buffer.isBuffer(original)) return `${original.length} bytes`
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value)
  const isLong = typeof value === 'string' && value.length > 60
  return isLong ? `${value.slice(0, 8)}… (${value.length})` : value
}

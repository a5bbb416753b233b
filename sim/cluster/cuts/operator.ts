/** The operations at which the power cuts aim, and what the cluster has reported as done. */
import { present } from '#foundation/base'
import type { Prng, TopicPartition, Uuid } from '#foundation/base'
import type { Poller } from '../../poller.ts'
import { Violation } from '../../violation.ts'
import { withRack } from '../racks.ts'
import { groupShard } from '../transactions/router.ts'
import type { Router } from '../transactions/router.ts'
import * as admin from './admin.ts'
import { GROUP } from './scene.ts'
import type { Scene } from './scene.ts'
import { Topic } from './topic.ts'

const MOVES = [
  'to other brokers',
  'of one replica',
  'that add',
  'that remove',
  'at random',
] as const

export class Operator {
  readonly topics: readonly Topic[]
  readonly #scene: Scene
  readonly #poller: Poller
  readonly #router: Router
  readonly #prng: Prng
  /** What was reported as done, by topic. */
  readonly #replicas = new Map<string, readonly number[]>()
  readonly #flushSettings = new Map<string, string>()
  readonly #deletedIds = new Set<Uuid>()

  constructor(scene: Scene, poller: Poller) {
    this.topics = ['plain', 'single', 'flushing'].map((name) => new Topic(scene, name))
    this.#scene = scene
    this.#poller = poller
    this.#router = scene.router('operator')
    this.#prng = scene.world.prng('operator')
  }

  get partitions(): TopicPartition[] {
    return [...this.topics, groupShard(GROUP)]
  }

  async createTopics(): Promise<void> {
    for (const topic of this.topics) await this.#create(topic)
  }

  startClient(topic: Topic): void {
    topic.start(() => this.#prng.int(1, this.#prng.pick([50, 1_200])))
  }

  /** Runs one random operation, and resolves when the cluster reports its end. */
  async operate(on: TopicPartition): Promise<void> {
    const prng = this.#prng
    if (!(on instanceof Topic) || prng.chance(0.65)) return this.#move(on)
    if (prng.chance(0.45)) return this.#recreate(on)
    if (prng.chance(0.5)) return this.#trim(on)
    return prng.chance(0.5) ? this.#changeFlush(on) : this.#changeMinIsr(on)
  }

  /** Stops a replica for so long that the others flush records which it lacks. Then it catches up. */
  async keepReplicaAway(of: TopicPartition): Promise<number> {
    const id = this.#prng.pick(this.#replicasOf(of))
    const node = present(this.#scene.cluster.node(id), 'A replica is on a node')
    this.#note('replicas that were away', `node ${id} of ${of.topic}`)
    node.isHeld = true
    await node.stop()
    await this.#router.client.sleep(8_000)
    node.start()
    node.isHeld = false
    await this.#poller.until(`the start of node ${id}`, () => node.isUp)
    return id
  }

  /** Restarts a node in another rack, or in none, while the others run. */
  async changeRack(): Promise<void> {
    const node = this.#prng.pick(this.#scene.cluster.nodes)
    const rack = this.#prng.pick([null, 'rack1', `rack${node.id}`])
    this.#note('changed racks', `node ${node.id} to ${rack}`)
    node.properties = withRack(node.properties, rack)
    await node.stop()
    await this.#poller.until(`the start of node ${node.id}`, () => node.isUp)
  }

  async leaveOnly(of: TopicPartition, nodeId: number): Promise<void> {
    await this.#beginMove(of, 'that remove', [nodeId])
    await this.#awaitMoves()
  }

  /** Call it when all nodes are back. */
  checkMetadata(): void {
    const { image } = present(this.#scene.views[0], 'The nodes are up')
    const check = (what: string, found: unknown, done: unknown): void => {
      const [is, was] = [JSON.stringify(found), JSON.stringify(done ?? found)]
      if (is !== was) throw new Violation('stays done', `${what}: ${is}, not ${was}`)
    }
    for (const of of this.partitions) {
      const { topic } = of
      const setting = image.configs.ofTopic(topic).get('flush.before.ack')
      check(`the replicas of ${topic}`, this.#replicasOf(of), this.#replicas.get(topic))
      check(`flush.before.ack of ${topic}`, setting, this.#flushSettings.get(topic))
      check(`the deleted ${topic} is back`, this.#deletedIds.has(this.#idOf(of)), false)
    }
  }

  async #move(of: TopicPartition): Promise<void> {
    const prng = this.#prng
    const from = this.#replicasOf(of)
    const kind = prng.chance(0.25) ? 'to other brokers' : prng.pick(MOVES)
    await this.#beginMove(of, kind, this.#targetOf(kind, from))
    if (prng.chance(0.4)) {
      await this.#router.client.sleep(prng.float() * prng.pick([10, 500]))
      await this.#disturbMove(of, from)
    }
    await this.#awaitMoves()
    if (prng.chance(0.4)) await admin.electPreferred(this.#router)
  }

  async #disturbMove(of: TopicPartition, from: readonly number[]): Promise<void> {
    const how = this.#prng.pick(['replace', 'cancel', 'kill', 'stop'] as const)
    if (how === 'replace') {
      return this.#beginMove(of, 'that replace another', this.#targetOf('at random', from))
    }
    if (how === 'cancel') {
      this.#note('cancelled moves', of.topic)
      this.#replicas.delete(of.topic)
      return admin.reassign(this.#router, of, null)
    }
    const leader = this.#scene.cluster.node(this.#scene.stateOf(of)?.leader ?? -1)
    if (leader === null || this.#scene.isCut) return
    this.#note('leaders that go during a move', `${how} ${leader.id}`)
    await leader[how]()
  }

  async #beginMove(of: TopicPartition, kind: string, to: number[]): Promise<void> {
    this.#note(`moves ${kind}`, `${of.topic} from ${this.#replicasOf(of).join()} to ${to.join()}`)
    if (!(of instanceof Topic)) this.#scene.count('moves of offsets')
    await admin.reassign(this.#router, of, to)
    this.#replicas.set(of.topic, to)
  }

  #awaitMoves(): Promise<void> {
    const haveEnded = async (): Promise<boolean> => !(await admin.isAnyMoving(this.#router))
    return this.#poller.retry('the end of a move', haveEnded)
  }

  #targetOf(kind: (typeof MOVES)[number], from: readonly number[]): number[] {
    const all = this.#shuffledIds()
    const old = all.filter((id) => from.includes(id))
    const others = all.filter((id) => !from.includes(id))
    const count = this.#prng.pick([1, 2, 2, 3])
    const target = {
      'to other brokers': others.slice(0, Math.max(2, from.length)),
      'of one replica': [...others.slice(0, 1), ...old.slice(1)],
      'that add': [...others.slice(0, count), ...old],
      'that remove': old.slice(1, 1 + count),
      'at random': all.slice(0, count),
    }[kind]
    return target.length > 0 ? target : all.slice(0, count)
  }

  async #recreate(topic: Topic): Promise<void> {
    const id = this.#idOf(topic)
    await topic.stop()
    this.#note('recreated topics', topic.topic)
    await admin.deleteTopic(this.#router, id)
    topic.deleted()
    this.#deletedIds.add(id)
    this.#flushSettings.delete(topic.topic)
    await this.#create(topic)
    // Its client names it, and a node that lags behind would take the name for the old topic.
    const isKnown = (): boolean =>
      this.#scene.views.every(({ image }) => (image.topics.byName(topic.topic)?.id ?? id) !== id)
    await this.#poller.until('the new topic', isKnown)
    this.startClient(topic)
  }

  async #create({ topic }: Topic): Promise<void> {
    const prng = this.#prng
    const replicas = this.#shuffledIds().slice(0, topic === 'single' ? 1 : prng.pick([2, 2, 3]))
    const flush = prng.chance(0.7) ? { 'flush.before.ack': 'true' } : { 'flush.messages': '1' }
    await admin.createOn(this.#router, topic, replicas, topic === 'flushing' ? flush : {})
    this.#replicas.set(topic, replicas)
  }

  async #trim(topic: Topic): Promise<void> {
    const offset = this.#prng.int(topic.shadow.logStart, topic.safeEnd)
    this.#note('trimmed topics', `${topic.topic} to ${offset}`)
    await admin.deleteRecords(this.#router, topic, offset)
    topic.shadow.logStart = offset
  }

  async #changeFlush({ topic }: Topic): Promise<void> {
    const value = this.#prng.pick(['true', 'auto'])
    this.#note('changed flush settings', `${topic} to ${value}`)
    await admin.setConfig(this.#router, topic, 'flush.before.ack', value)
    this.#flushSettings.set(topic, value)
  }

  async #changeMinIsr({ topic }: Topic): Promise<void> {
    const value = this.#prng.pick(['1', '2'])
    this.#note('changed min.insync.replicas', `${topic} to ${value}`)
    await admin.setConfig(this.#router, topic, 'min.insync.replicas', value)
  }

  #replicasOf(of: TopicPartition): readonly number[] {
    return this.#scene.stateOf(of)?.replicas ?? []
  }

  #idOf({ topic }: TopicPartition): Uuid {
    return present(this.#scene.views[0]?.image.topics.byName(topic), 'The topic exists').id
  }

  #shuffledIds(): number[] {
    const ranked = this.#scene.nodeIds.map((id) => ({ id, rank: this.#prng.float() }))
    return ranked.sort((a, b) => a.rank - b.rank).map(({ id }) => id)
  }

  #note(what: string, detail: string): void {
    this.#scene.count(what)
    this.#scene.world.note(`nemesis: ${what}: ${detail}`)
  }
}

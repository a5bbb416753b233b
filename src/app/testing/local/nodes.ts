/**
 * The nodes of a local cluster: finds, stops and starts a node, and waits until the other nodes
 * have reacted.
 */
import { partitionName } from '#foundation/base'
import type { MetadataImage } from '#kafka/metadata'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { coordinatorPartition } from '#broker/coordinators/runtime'
import { formatAddress } from '#client'
import type { ClusterClient } from '#client'
import { ConfigError } from '#app/node'
import type { TestCluster } from '../api/cluster.ts'
import type { Broker, ClusterNode, Outage } from '../api/faults.ts'
import { check, checkFields, integer, invalid, object, oneOf, text } from '../arguments.ts'
import { messageOf, TestClusterError } from '../errors.ts'
import type { Stage } from '../stage/stage.ts'
import type { BrokerPlace } from './node-config.ts'
import { diskOf } from './node-disk.ts'
import type { NodeProcess } from './node-process.ts'

/** These limits are in world time, which passes in a moment. */
const START_MS_MAX = 30_000
const STOP_MS_MAX = 30_000
const REACTION_MS_MAX = 12_000
/** After a change, followers learn the high watermark within `replica.fetch.wait.max.ms`. */
const FOLLOW_MS = 600

/** What changing the metadata of a local cluster takes. */
export interface Administered {
  readonly nodes: Nodes
  /** Runs `work` with a new client, and leaves out the pauses meanwhile. */
  administer<T>(work: (client: ClusterClient) => Promise<T>): Promise<T>
}

export class Nodes {
  readonly brokers: Broker[] = []
  readonly controllers: ClusterNode[] = []
  readonly #stage: Stage
  readonly #onPowerCut: (id: number) => void
  /** The process behind each object that the test holds. */
  readonly #processes = new Map<unknown, NodeProcess>()

  constructor(stage: Stage, onPowerCut: (id: number) => void) {
    this.#stage = stage
    this.#onPowerCut = onPowerCut
  }

  get all(): NodeProcess[] {
    return [...this.#processes.values()]
  }

  /** @param place null for a controller */
  add(process: NodeProcess, place: BrokerPlace | null): void {
    const node: ClusterNode = {
      id: process.id,
      get state() {
        return process.state
      },
      disk: diskOf(this.#stage, process),
      kill: () => this.#takeDown([process], 'killed', () => process.kill()),
      stop: () => this.#takeDown([process], 'stopped', () => process.terminate()),
      start: () => this.start([process]),
      pause: () => process.pause(),
      resume: () => process.resume(),
    }
    this.#processes.set(node, process)
    if (place === null) this.controllers.push(node)
    else {
      const { host, port, rack, http } = place
      const httpUrl = http && `http://${formatAddress(http)}`
      this.brokers.push(
        Object.assign(node, { host, port, rack, address: formatAddress(place), httpUrl }),
      )
    }
  }

  /** Forgets a broker that has stopped. */
  remove(broker: Broker): void {
    this.#processes.delete(broker)
    this.brokers.splice(this.brokers.indexOf(broker), 1)
  }

  /** Takes one node or an array of nodes, as the test has passed them. */
  processesOf(nodes: unknown): NodeProcess[] {
    return [nodes].flat().map((node) => {
      const process = this.#processes.get(node)
      if (process !== undefined) return process
      throw invalid('the node', node, 'a broker or controller of this cluster, such as broker(1)')
    })
  }

  broker(id: number): Broker {
    const found = this.brokers.find((broker) => broker.id === id)
    if (found === undefined) throw invalid('the broker id', id, `one of ${this.#ids}`)
    return found
  }

  /** Takes a broker or its id, as the test has passed it. */
  brokerOf(given: Broker | number): Broker {
    if (typeof given === 'number') return this.broker(given)
    if (this.brokers.includes(given)) return given
    throw invalid('the broker', given, `a broker of this cluster, or one of the ids ${this.#ids}`)
  }

  get #ids(): string {
    return this.brokers.map(({ id }) => id).join(', ')
  }

  /** The brokers, beginning with those that run and have the newest metadata. */
  get brokersByFreshness(): Broker[] {
    return this.brokers.toSorted(
      (a, b) => offsetOf(this.#processes.get(b)) - offsetOf(this.#processes.get(a)),
    )
  }

  /** The newest metadata that a running node has; null if none runs. */
  get image(): MetadataImage | null {
    return this.all.sort((a, b) => offsetOf(b) - offsetOf(a))[0]?.metadata?.image ?? null
  }

  leaderOf(topic: string, index: number): Broker {
    const { image } = this
    const name = partitionName(topic, index)
    const partitions = image?.topics.byName(topic)?.partitions
    const partition = partitions?.[index]
    if (partitions !== undefined && partition === undefined)
      throw invalid('the partition', name, integer(0, partitions.length - 1).wanted)
    if (image !== null && partition === undefined)
      throw invalid(
        'the partition',
        name,
        `one of the topics ${[...image.topics].map((it) => it.name).join(', ')}`,
      )
    if (partition !== undefined && partition.leader >= 0) return this.broker(partition.leader)
    throw this.failure(`Cannot find the leader of ${name}: it has none now`)
  }

  coordinatorOf(group: string): Broker {
    check('the id of a group', group, text)
    const count = this.image?.topics.byName(OFFSETS_TOPIC)?.partitions.length ?? 1
    return this.leaderOf(OFFSETS_TOPIC, coordinatorPartition(group, count))
  }

  powerCut(target: Parameters<TestCluster['powerCut']>[0]): Promise<Outage> {
    const isRack = object.test(target) && !('id' in (target as object))
    const nodes = isRack ? this.#inRack(target as { rack: string }) : target
    const processes = nodes === undefined ? this.all : this.processesOf(nodes)
    return this.#takeDown(processes, 'cut the power of', (process) => {
      process.powerCut()
      this.#onPowerCut(process.id)
    })
  }

  #inRack(target: { readonly rack: string }): Broker[] {
    checkFields('the target of powerCut', target, { rack: text })
    check('the rack', target.rack, oneOf(...new Set(this.brokers.map(({ rack }) => rack))))
    return this.brokers.filter(({ rack }) => rack === target.rack)
  }

  async #takeDown(
    processes: readonly NodeProcess[],
    verb: string,
    act: (process: NodeProcess) => void,
  ): Promise<Outage> {
    const stage = this.#stage
    await stage.betweenEvents(() => {
      stage.story.add(`The test ${verb} ${namesOf(processes)}`)
      for (const process of processes) act(process)
    })
    if (!(await stage.runUntil(() => processes.every(isStopped), STOP_MS_MAX))) {
      // As a service manager does when a clean stop takes too long.
      await stage.betweenEvents(() => processes.forEach((process) => process.kill()))
    }
    await this.waitForMetadata(({ cluster }) =>
      processes.every((it) => !isStopped(it) || !cluster.isAlive(it.id)),
    )
    const end = async (): Promise<void> => {
      if (stage.lifetime.reason === null)
        await this.start(processes.filter((it) => this.all.includes(it)))
    }
    return { end, [Symbol.asyncDispose]: end }
  }

  /** Starts those that are stopped, and lets all of them catch up. */
  async start(processes: readonly NodeProcess[]): Promise<void> {
    const stage = this.#stage
    stage.lifetime.check()
    const removed = processes.find((process) => !this.all.includes(process))
    if (removed !== undefined) throw this.failure(`Cannot start ${removed.name}: it was removed`)
    const stopped = processes.filter(isStopped)
    if (stopped.length > 0) stage.story.add(`The test started ${namesOf(stopped)}`)
    for (const process of stopped) process.launch()
    const failed = (): NodeProcess | undefined => processes.find(({ problem }) => problem !== null)
    const starting = (): NodeProcess[] => processes.filter(({ state }) => state === 'starting')
    await stage.runUntil(() => failed() !== undefined || starting().length === 0, START_MS_MAX)
    const { name, problem = null } = failed() ?? {}
    if (problem instanceof ConfigError)
      throw new TestClusterError('INVALID_ARGUMENT', problem.message)
    if (problem !== null) throw this.failure(`Cannot start ${name}: ${messageOf(problem)}`)
    if (starting().length > 0) {
      const advice = 'A node needs a majority of the controllers. heal() starts all nodes together'
      throw this.failure(`Cannot finish the start of ${namesOf(starting())}. ${advice}`)
    }
    await this.waitForMetadata((image) => processes.every(({ id }) => isInSync(image, id)))
  }

  /**
   * Fast-forwards until the metadata satisfies `holds` and has reached the brokers. Gives up
   * silently, because the test's other faults may make that impossible on purpose.
   */
  async waitForMetadata(holds: (image: MetadataImage) => boolean): Promise<void> {
    const holdsEverywhere = (): boolean => {
      const { image } = this
      if (image === null || this.controllers.every(({ state }) => state !== 'running')) return true
      const serving = this.all.filter(({ id }) => image.cluster.isAlive(id))
      return (
        holds(image) && serving.every(({ metadata }) => metadata === null || holds(metadata.image))
      )
    }
    await this.#stage.runUntil(holdsEverywhere, REACTION_MS_MAX)
    await this.#stage.runFor(FOLLOW_MS)
  }

  /** An error with the story. */
  failure(message: string): TestClusterError {
    return new TestClusterError('FAILED', [message, ...this.#stage.story.lines()].join('\n  '))
  }
}

function isInSync({ cluster, topics }: MetadataImage, id: number): boolean {
  if (cluster.broker(id)?.fenced === true) return false
  const partitions = [...topics].flatMap((topic) => topic.partitions)
  return partitions.every(
    ({ replicas, isr, leader }) => !replicas.includes(id) || (leader >= 0 && isr.includes(id)),
  )
}

function isStopped({ state }: NodeProcess): boolean {
  return state === 'stopped'
}

function offsetOf(process: NodeProcess | undefined): number {
  return process?.metadata?.offsetLast ?? -1
}

function namesOf(processes: readonly NodeProcess[]): string {
  return processes.map(({ name }) => name).join(', ')
}

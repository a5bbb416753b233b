/** New machines with empty disks, on which one point is restored and started. */
import { present } from '#foundation/base'
import { ObjectStoreError } from '#foundation/io'
import type { SimProcess, SimStore } from '#foundation/simulated'
import { ArchiveError } from '#storage/archive'
import type { Gap, Point } from '#storage/archive'
import { restoreNode } from '#operations/backup/restore'
import type { RestoreOptions, RestoreReport } from '#operations/backup/restore'
import { readRestoreNode } from '#app/node'
import { PACKS } from '../../src/storage/archive/format/names.ts'
import { CLUSTER_ID, Cluster } from '../cluster/cluster.ts'
import type { ClusterNode } from '../cluster/cluster.ts'
import { calmCluster } from '../cluster/profile.ts'
import type { NodePlan } from '../cluster/profile.ts'
import { startOffset } from '../cluster/transactions/requests.ts'
import { clientOf } from '../cluster/workload.ts'
import { Violation } from '../violation.ts'
import { momentOf } from './checks.ts'
import { AUTHORIZER, EXPIRY_MS } from './profile.ts'
import { checkRestored } from './restored.ts'
import { plansOn, User } from './scene.ts'
import type { Scene } from './scene.ts'
import type { LogShadow } from './shadow.ts'
import type { Store } from './store.ts'

const START_MS_MAX = 30_000
/** A node refuses its directories within this time. */
const REFUSAL_MS = 1_000

export class Site {
  readonly #scene: Scene
  readonly #store: Store
  readonly #plans: readonly NodePlan[]
  readonly #cluster: Cluster
  readonly #user: User
  #report: RestoreReport | null = null
  /** What the restore reads in place of the store. */
  #objects: SimStore | null = null
  /** The records that it cannot read. */
  readonly #lost: Gap[] = []

  constructor(scene: Scene, store: Store, nodeCount: number, properties = {}) {
    const name = `site${scene.world.machines.length}-node`
    this.#scene = scene
    this.#store = store
    this.#plans = plansOn(name, calmCluster(nodeCount, { ...AUTHORIZER, ...properties }).nodes)
    this.#cluster = new Cluster(scene.world, { nodes: this.#plans, disk: {} })
    this.#user = new User(
      scene,
      clientOf(scene.users.process(name), undefined, name),
      this.#cluster,
    )
  }

  /** Restores each node in turn. Some lose power in the middle, or just afterwards. */
  async restore(pointId: string): Promise<void> {
    const { prng } = this.#user
    for (const node of this.#cluster.nodes) {
      const skipDamaged = this.#lost.length > 0 && (this.#report?.damagedPacks ?? true)
      const options = { pointId, clusterId: this.#report?.clusterId, skipDamaged }
      if (prng.chance(0.2)) await this.#interrupt(node, options)
      else await this.#run(node, node.machine.process('restore'), options)
      if (prng.chance(0.3)) node.powerCut()
    }
  }

  /** Flips a bit in an extent of `log`. The restore must name its records, and lose no others. */
  async checkDamaged(point: Point, { name, topic }: LogShadow): Promise<void> {
    const { prng } = this.#user
    const { start, extents } = present(point.logs.get(name), 'the point has the log')
    const { pack, position, sizeBytes, offset, offsetEnd } = prng.pick(extents)
    this.#objects = this.#store.history()
    this.#objects.flip(`${CLUSTER_ID}/${PACKS}${pack}`, position + prng.int(0, sizeBytes - 1))
    this.#lost.push({ log: name, offset, offsetEnd, noticedMs: 0 })
    await this.restore(point.id)
    const named = this.#report?.missing.map((it) => `${it.topic} ${it.offset}..${it.offsetEnd}`)
    const lost = `${topic} ${Math.max(start, offset)}..${offsetEnd}`
    if (named?.join() !== lost)
      throw new Violation('skipped damage', `the restore names '${named?.join()}' for ${lost}`)
    await this.check([point])
    this.#scene.count('restores around damage')
  }

  /** The records of `log` have expired by their timestamps. They must stay for one period, and then go. */
  async checkRetention(point: Point, log: LogShadow): Promise<void> {
    const scene = this.#scene
    const { start, end } = present(point.logs.get(log.name), 'the point has the log')
    const beganMs = scene.wallMs
    this.#objects = this.#store.history()
    await this.restore(point.id)
    await this.#start(point)
    await this.#user.poller.retry('retention after a restore', async () => {
      const found = await startOffset(this.#user, log)
      const ageMs = scene.wallMs - beganMs
      if (found > start && ageMs < EXPIRY_MS)
        throw new Violation('early retention', `${log.name} starts at ${found} after ${ageMs} ms`)
      return found === end
    })
    this.#cluster.kill()
    scene.count('retentions after a restore')
  }

  /**
   * Restores the oldest point slowly, while the archiver cleans and the store has its faults.
   * Resolves with false if that fails for a lawful reason.
   */
  async restoreOldest(): Promise<boolean> {
    const store = this.#store
    const node = present(this.#cluster.nodes[0], 'a site has a node')
    const process = node.machine.process('restore')
    const points = await (await store.read(store.snapshot())).points()
    const oldest = points.find(({ isExact }) => isExact)
    if (oldest === undefined) return false
    let isHeld = false
    const onPlan = ({ warnings }: RestoreReport): void => {
      isHeld = !warnings.some((warning) => warning.includes('cleaning'))
      store.slowReaders.add(process.name)
    }
    try {
      await this.#run(node, process, { pointId: oldest.id, onPlan })
      return true
    } catch (error) {
      if (error instanceof ObjectStoreError) return false
      if (!(error instanceof ArchiveError) || error.code === 'DAMAGED') throw error
      // An object that is still there has looked missing, because the folder was not mounted.
      if (!isHeld || !store.hasDeleted(error.object)) return false
      throw new Violation('hold', error.message)
    }
  }

  /** Starts the nodes, checks them, and takes them down. */
  async check(points: readonly Point[]): Promise<void> {
    const scene = this.#scene
    const { nodes } = this.#cluster
    const point = present(
      points.find(({ id }) => id === this.#report?.point.id),
      'the restored point',
    )
    await this.#start(point)
    const { image } = present(nodes[0]?.running, 'the node is up').metadata
    const gaps = [...point.gaps, ...this.#lost]
    await checkRestored(this.#user, image, momentOf(scene, { ...point, gaps }, 'the restore'))
    this.#cluster.kill()
    scene.count(
      nodes.length === scene.cluster.nodes.length ? 'restores' : 'restores to another size',
    )
  }

  async #start(point: Point): Promise<void> {
    const { world } = this.#scene
    this.#cluster.start()
    const endMs = world.nowMs + START_MS_MAX
    while (!this.#cluster.isUp) {
      const problem = this.#cluster.nodes.find(({ isAlive }) => !isAlive)?.lastProblem?.message
      if (problem !== undefined || world.nowMs > endMs) {
        throw new Violation('restored start', `point ${point.id}: ${problem ?? 'a node is not up'}`)
      }
      await this.#user.pause(20)
    }
  }

  /** Cuts the power at one of the restore's writes. Runs it again if the node does not start. */
  async #interrupt(node: ClusterNode, options: RestoreOptions): Promise<void> {
    const { machine } = node
    const process = machine.process('interrupted restore')
    const nth = this.#user.prng.int(1, this.#user.prng.pick([20, 120]))
    const operations = ['write', 'writeFile', 'rename', 'sync', 'syncDirectory'] as const
    const disarm = machine.volume.inject({
      operations,
      nth,
      effect: { kind: 'powerCut', when: 'midway' },
    })
    await new Promise<void>((resolve, reject) => {
      process.own({ die: () => void this.#user.pause(1).then(resolve) })
      this.#run(node, process, options).then(
        resolve,
        (error: Error) => process.isDead || reject(error),
      )
    })
    disarm()
    if (machine.isOn) return
    this.#scene.count('interrupted restores')
    node.start()
    await this.#user.pause(REFUSAL_MS)
    // A node that does not refuse claims to be complete, and the checks will tell.
    if (node.isAlive) node.kill()
    else await this.#run(node, machine.process('restore'), options)
  }

  async #run(node: ClusterNode, process: SimProcess, options: RestoreOptions): Promise<void> {
    const store = this.#store
    const { properties } = present(
      this.#plans.find(({ id }) => id === node.id),
      'a node has a plan',
    )
    const objects = this.#objects?.handle(process.io.clock) ?? store.handleOf(process)
    const reader = await store.read(objects, process)
    await restoreNode(process.io, reader, {
      ...options,
      onPlan: (report) => {
        this.#report = report
        return options.onPlan?.(report)
      },
      brokers: this.#plans.map(({ id }) => ({ id })),
      node: readRestoreNode([{ origin: 'file', properties }]),
    })
  }
}

/**
 * Runs one seed of the backup profile. Clients work during faults. Then an exact point must come,
 * the original cluster is destroyed, and some points are restored. Then come the accidents.
 */
import type { Point } from '../../src/archive/index.ts'
import { metadataRecord, TRANSACTION_VERSION } from '../../src/metadata/index.ts'
import { CLUSTER_ID } from '../cluster/cluster.ts'
import { Nemesis } from '../cluster/nemesis.ts'
import { keepRunning } from '../cluster/service-manager.ts'
import { failureOf, World } from '../index.ts'
import type { Trace } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { Accidents } from './accidents.ts'
import { addTopic, keepChanging, keepRecreating } from './admin.ts'
import { Audit } from './audit.ts'
import { Copier } from './copier.ts'
import { EXPIRY_MS, isStoreFault, TICK_MS } from './profile.ts'
import type { BackupProfile } from './profile.ts'
import { Readings } from './readings.ts'
import { Revival } from './revival.ts'
import { Scene, skipInvariants } from './scene.ts'
import type { User } from './scene.ts'
import { EVENTS, INPUTS, OUTPUTS, PIPELINES, TABLE } from './shadow.ts'
import type { LogShadow } from './shadow.ts'
import { Site } from './site.ts'
import { Store } from './store.ts'
import { keepCommitting, keepWriting } from './writers.ts'

const RUN_MS_MAX = 15 * 60_000
const IN_FLIGHT_MS_MAX = 10_000
/** The longest pause of a client between two writes. */
const THINK_MS = 1_400
/** One node costs a fifth of three. */
const SITE_SIZES = [1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 3, 3]
const SMALL_SEGMENTS = { 'segment.ms': '800' }
const COMPACTED = { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact' }

export async function runBackup(
  profile: BackupProfile,
  { trace }: { trace: Trace },
): Promise<Outcome> {
  poisonReturnedMemory()
  const { seed, network } = profile
  const world = new World({ seed, network, trace })
  const scene = new Scene(world, profile)
  const run = new BackupRun(scene)
  const failure = await failureOf(() => world.settle(run.scenario(), { forMs: RUN_MS_MAX }))
  return { ...outcomeOf(world, scene.cluster.starts, failure), counts: scene.counts }
}

class BackupRun {
  readonly #scene: Scene
  readonly #inspector: User
  readonly #nemesis: Nemesis
  readonly #readings: Readings
  readonly #store: Store
  readonly #revival: Revival
  readonly #accidents: Accidents
  #isDestroyed = false

  constructor(scene: Scene) {
    const { world, cluster, profile } = scene
    this.#scene = scene
    this.#inspector = scene.user('inspector')
    this.#nemesis = new Nemesis(world, cluster, this.#inspector.client, profile)
    this.#readings = new Readings(scene, this.#nemesis)
    this.#store = new Store(scene)
    this.#revival = new Revival(scene, this.#store)
    this.#accidents = new Accidents(scene, this.#store)
    scene.onAnswered = (nodeId) => this.#nemesis.answered(nodeId)
    for (const node of cluster.nodes) {
      node.machine.jumpWall(this.#inspector.prng.int(-profile.skewMs, profile.skewMs))
      node.onServing = () => skipInvariants(node)
      node.ioOf = (process) => ({
        ...process.io,
        network: this.#readings.networkOf(node, process),
        openStore: () => Promise.resolve(this.#store.handleOf(process)),
      })
    }
  }

  async scenario(): Promise<void> {
    const scene = this.#scene
    const store = this.#store
    await this.#startNodes()
    const isWorking = Promise.all(await this.#startClients())
    scene.spawn(isWorking)
    const isRestoring = this.#restoreEarly()
    scene.spawn(isRestoring)
    this.#accidents.snapshotOriginal(scene.profile.operations * TICK_MS)
    await this.#storm()
    await this.#recover()
    scene.isOver = true
    const [early] = await Promise.all([isRestoring, isWorking])
    await this.#revival.check()
    this.#isDestroyed = true
    this.#accidents.snapshotOriginal(0)
    for (const node of scene.cluster.nodes) node.powerCut()
    // A request that is still on its way may raise the floor above the oldest point.
    await this.#inspector.pause(IN_FLIGHT_MS_MAX)

    const history = await new Audit(scene, await store.read(store.history())).run()
    scene.count('new runs', new Set(history.map(runOf)).size - 1)
    await this.#verify()
    await early?.check(history)
    for (const { id } of await this.#choose(history)) {
      const site = new Site(scene, store, this.#inspector.prng.pick(SITE_SIZES))
      await site.restore(id)
      await site.check(history)
    }
    const other = store.points.find(({ lineId }) => lineId !== CLUSTER_ID)
    if (other !== undefined) throw new Violation('needless line', `${other.sender} has begun one`)
    await this.#accidents.run()
  }

  /** Null in seeds without such a restore, or if the faults have stopped it. */
  async #restoreEarly(): Promise<Site | null> {
    const scene = this.#scene
    const { restoresEarly, operations } = scene.profile
    if (!restoresEarly) return null
    await this.#inspector.pause((operations * TICK_MS) / 5, (operations * TICK_MS) / 2)
    if (!this.#store.hasPoint) return null
    const site = new Site(scene, this.#store, 1)
    if (!(await site.restoreOldest())) return null
    scene.count('restores during the faults')
    return site
  }

  async #startNodes(): Promise<void> {
    const { cluster, profile } = this.#scene
    const featureLevel = profile.transactionVersion
    const feature = metadataRecord('featureLevel', { name: TRANSACTION_VERSION, featureLevel })
    for (const node of cluster.nodes) await node.format(featureLevel === 0 ? [] : [feature])
    for (const node of cluster.nodes) node.start()
    this.#scene.spawn(keepRunning(cluster, this.#inspector.client.process, () => this.#isDestroyed))
    await this.#inspector.until('every node is up', () => cluster.nodes.every(({ isUp }) => isUp))
  }

  /** Resolves with the clients' loops. */
  async #startClients(): Promise<Promise<void>[]> {
    const scene = this.#scene
    const admin = scene.user('admin')
    // The inputs come last: where they are, so are the other topics.
    await addTopic(admin, OUTPUTS, PIPELINES.length, scene.profile.compactsAll ? COMPACTED : {})
    const topics = [
      await addTopic(admin, EVENTS, 1, { ...SMALL_SEGMENTS, 'retention.ms': String(EXPIRY_MS) }),
      await addTopic(admin, TABLE, 1, COMPACTED),
      await addTopic(admin, INPUTS, PIPELINES.length),
    ]
    scene.shadow.logs.push(...topics.flatMap(({ logs }) => logs))
    const write = (log: LogShadow): Promise<void> => {
      const user = scene.user(`${log.topic}-${log.partition}`)
      if (log.topic === EVENTS) return keepCommitting(user, log, THINK_MS / 2)
      return keepWriting(user, log, log.topic === TABLE ? THINK_MS / 2 : THINK_MS * 2)
    }
    return [
      ...scene.shadow.logs.map(write),
      ...PIPELINES.map((index) => new Copier(scene.user(`copier ${index}`), index).run(THINK_MS)),
      keepRecreating(scene.user('owner'), (log) => this.#revival.deleted(log)),
      keepChanging(admin),
    ]
  }

  async #storm(): Promise<void> {
    const { world, profile } = this.#scene
    const { client } = this.#inspector
    const endMs = world.nowMs + profile.operations * TICK_MS
    for (let faults = 0; faults < profile.faults; faults++) {
      const gapMs = this.#nemesis.gapMs()
      if (world.nowMs + gapMs > endMs) break
      await client.sleep(gapMs)
      this.#strike()
    }
    await client.sleep(Math.max(0, endMs - world.nowMs))
  }

  #strike(): void {
    const scene = this.#scene
    const { backupFaultKinds: kinds, faultKinds } = scene.profile
    const { prng } = this.#inspector
    const kind =
      kinds.length > 0 && (faultKinds.length === 0 || prng.chance(0.65)) ? prng.pick(kinds) : null
    if (kind !== null && isStoreFault(kind)) return this.#store.strike(kind)
    scene.firstDelayMs = Math.min(scene.firstDelayMs, scene.wallMs)
    if (kind === null) this.#nemesis.strike()
    else this.#readings.strike(kind)
  }

  async #recover(): Promise<void> {
    const store = this.#store
    this.#readings.heal()
    this.#nemesis.heal()
    store.heal()
    const healedMs = this.#scene.wallMs
    await this.#inspector.until('an exact point comes after the faults', async () => {
      if (!store.hasPoint) return false
      const points = await (await store.read(store.snapshot())).points()
      return points.some(({ isExact, timeMs }) => isExact && timeMs > healedMs)
    })
  }

  /** Every listed point verifies, also in the middle of a cleaning. */
  async #verify(): Promise<void> {
    const store = this.#store
    for (const snapshot of [...store.snapshots, store.snapshot()]) {
      const verdict = await (await store.read(snapshot)).verify({})
      if (verdict.problems.length > 0)
        throw new Violation('verify', JSON.stringify(verdict.problems))
    }
  }

  /** The oldest and the newest exact point that are left, and at times the first one after some trouble. */
  async #choose(history: readonly Point[]): Promise<Point[]> {
    const store = this.#store
    const { prng } = this.#inspector
    const left = new Set((await (await store.read(store.snapshot())).points()).map(({ id }) => id))
    const exact = history.filter(({ id, isExact }) => isExact && left.has(id))
    const afterTrouble = exact.filter((point) => {
      const before = history[history.indexOf(point) - 1]
      return before !== undefined && (!before.isExact || runOf(before) !== runOf(point))
    })
    const others = afterTrouble.length > 0 ? afterTrouble : exact
    const third = prng.chance(0.4) ? [prng.pick(others)] : []
    return [...new Set([...exact.slice(0, 1), ...exact.slice(-1), ...third])]
  }
}

/** A point's id begins with the name of the writer's run. */
function runOf({ id }: Point): string {
  return id.slice(0, id.indexOf('.'))
}

/**
 * Runs one seed of the backup profile. Clients work during faults. Then an exact point must come,
 * the original cluster is destroyed, and some points are restored. Then come the accidents.
 */
import type { Trace } from '#foundation/simulated'
import { TRANSACTION_VERSION } from '#kafka/metadata'
import type { Point } from '#storage/archive'
import { CLUSTER_ID, featureRecords } from '../cluster/cluster.ts'
import { Scenario } from '../cluster/scenario.ts'
import { Violation } from '../violation.ts'
import { Accidents } from './accidents.ts'
import { addTopic, keepChanging, keepRecreating } from './admin.ts'
import { Audit } from './audit.ts'
import { Copier } from './copier.ts'
import { eraseTable } from './erasure.ts'
import type { Erasure } from './erasure.ts'
import { EXPIRY_MS, isStoreFault, TICK_MS } from './profile.ts'
import type { BackupProfile } from './profile.ts'
import { Readings } from './readings.ts'
import { Revival } from './revival.ts'
import { Scene } from './scene.ts'
import type { User } from './scene.ts'
import { EVENTS, INPUTS, OUTPUTS, PIPELINES, STORE, TABLE } from './shadow.ts'
import type { LogShadow } from './shadow.ts'
import { Site } from './site.ts'
import { Store } from './store.ts'
import { keepCommitting, keepWriting } from './writers.ts'

const IN_FLIGHT_MS_MAX = 10_000
/** The longest pause of a client between two writes. */
const THINK_MS = 1_400
/** One node costs a fifth of three. */
const SITE_SIZES = [1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 3, 3]
const SMALL_SEGMENTS = { 'segment.ms': '800' }
const COMPACTED = { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact' }

export class BackupScenario extends Scenario<Scene> {
  readonly #user: User
  readonly #readings = new Readings(this.scene, this.nemesis)
  readonly #store = new Store(this.scene)
  readonly #revival = new Revival(this.scene, this.#store)
  readonly #accidents = new Accidents(this.scene, this.#store)
  readonly #admin = this.scene.user('admin')
  /** The site that was restored during the faults, if any. */
  #earlySite: Site | null = null
  #erasure: Erasure | null = null

  constructor(profile: BackupProfile, trace: Trace) {
    const scene = new Scene(profile, trace)
    const user = scene.user('inspector')
    super(scene, { inspector: user.client })
    this.#user = user
    scene.onAnswered = (nodeId) => this.nemesis.answered(nodeId)
    for (const node of this.cluster.nodes) {
      node.machine.jumpWall(user.prng.int(-profile.skewMs, profile.skewMs))
      node.ioOf = (process) => ({
        ...process.io,
        network: this.#readings.networkOf(node, process),
        openObjectStore: () => Promise.resolve(this.#store.handleOf(process)),
      })
    }
  }

  protected async setUp(): Promise<void> {
    const { cluster, profile } = this
    const admin = this.#admin
    await cluster.format(featureRecords({ [TRANSACTION_VERSION]: profile.transactionVersion }))
    this.spawn(this.keepNodesRunning())
    await this.#user.poller.until('the start', () => cluster.isUp)
    // The inputs come last: where they are, so are the other topics.
    await addTopic(admin, OUTPUTS, PIPELINES.length, profile.compactsAll ? COMPACTED : {})
    if (profile.hasStore) await addTopic(admin, `${STORE}.meta`, 1)
    const topics = [
      ...(profile.hasStore ? [await addTopic(admin, STORE, 1)] : []),
      await addTopic(admin, EVENTS, 1, { ...SMALL_SEGMENTS, 'retention.ms': String(EXPIRY_MS) }),
      await addTopic(admin, TABLE, 1, COMPACTED),
      await addTopic(admin, INPUTS, PIPELINES.length),
    ]
    this.scene.shadow.logs.push(...topics.flatMap(({ logs }) => logs))
  }

  protected runWorkload(): Promise<unknown> {
    const { scene } = this
    const write = (log: LogShadow): Promise<void> => {
      const user = scene.user(`${log.topic}-${log.partition}`)
      if (log.topic === EVENTS) return keepCommitting(user, log, THINK_MS / 2)
      return keepWriting(user, log, log.topic === TABLE ? THINK_MS / 2 : THINK_MS * 2)
    }
    return Promise.all([
      ...scene.shadow.logs.filter(({ topic }) => topic !== STORE).map(write),
      ...PIPELINES.map((index) => new Copier(scene.user(`copier ${index}`), index).run(THINK_MS)),
      keepRecreating(scene.user('owner'), (log) => this.#revival.deleted(log)),
      keepChanging(this.#admin),
      this.profile.restoresEarly && this.#restoreEarly(),
    ])
  }

  protected async injectFaults(): Promise<void> {
    const forMs = this.profile.operations * TICK_MS
    this.#accidents.snapshotOriginal(forMs)
    await this.strikeUntil(this.world.nowMs + forMs, () => this.#strike())
    await this.#recover()
    if (this.profile.erases) {
      this.#erasure = await eraseTable(this.#user)
      await this.#awaitExactPoint('the erasure', this.#erasure.knownMs)
    }
    this.scene.isOver = true
  }

  protected async check(): Promise<void> {
    const { scene } = this
    const store = this.#store
    await this.#revival.check()
    this.stopRestarts()
    this.#accidents.snapshotOriginal(0)
    this.cluster.powerCut()
    // A request that is still on its way may raise the floor above the oldest point.
    await this.#user.pause(IN_FLIGHT_MS_MAX)

    const history = await new Audit(scene, await store.read(store.history()), this.#erasure).run()
    scene.count('new runs', new Set(history.map(runOf)).size - 1)
    await this.#verify()
    await this.#earlySite?.check(history)
    for (const { id } of await this.#choose(history)) {
      const site = new Site(scene, store, this.#user.prng.pick(SITE_SIZES))
      await site.restore(id)
      await site.check(history)
    }
    const other = store.points.find(({ lineId }) => lineId !== CLUSTER_ID)
    if (other !== undefined) throw new Violation('needless line', `${other.sender} has begun one`)
    await this.#accidents.run()
    await this.#restoreEvents(history)
  }

  /** One more restore, of any exact point with events: around damage, or with retention at work. */
  async #restoreEvents(history: readonly Point[]): Promise<void> {
    const { scene } = this
    const { prng } = this.#user
    const { lastRestore } = scene.profile
    const log = scene.shadow.logs.find(({ topic }) => topic === EVENTS)
    if (lastRestore === null || log === undefined) return
    const points = history.filter((it) => it.isExact && it.logs.get(log.name)?.extents.length)
    if (points.length === 0) return
    const isDamaged = lastRestore === 'damaged'
    const properties = isDamaged ? {} : { 'log.retention.check.interval.ms': '200' }
    const site = new Site(scene, this.#store, prng.pick(SITE_SIZES), properties)
    if (isDamaged) await site.checkDamaged(prng.pick(points), log)
    else await site.checkRetention(prng.pick(points), log)
  }

  async #restoreEarly(): Promise<void> {
    const forMs = this.profile.operations * TICK_MS
    await this.#user.pause(forMs / 5, forMs / 2)
    if (!this.#store.hasPoint) return
    const site = new Site(this.scene, this.#store, 1)
    if (!(await site.restoreOldest())) return
    this.scene.count('restores during the faults')
    this.#earlySite = site
  }

  #strike(): void {
    const { scene } = this
    const { backupFaultKinds: kinds, faultKinds } = scene.profile
    const { prng } = this.#user
    const kind =
      kinds.length > 0 && (faultKinds.length === 0 || prng.chance(0.65)) ? prng.pick(kinds) : null
    if (kind !== null && isStoreFault(kind)) return this.#store.strike(kind)
    scene.firstDelayMs = Math.min(scene.firstDelayMs, scene.wallMs)
    if (kind === null) this.nemesis.strike()
    else this.#readings.strike(kind)
  }

  async #recover(): Promise<void> {
    this.#readings.heal()
    this.nemesis.heal()
    this.#store.heal()
    await this.#awaitExactPoint('the faults', this.scene.wallMs)
  }

  #awaitExactPoint(after: string, afterMs: number): Promise<void> {
    const store = this.#store
    return this.#user.poller.retry(`an exact point after ${after}`, async () => {
      if (!store.hasPoint) return false
      const points = await (await store.read(store.snapshot())).points()
      return points.some(({ isExact, timeMs }) => isExact && timeMs > afterMs)
    })
  }

  /** Every listed point verifies, also in the middle of a cleaning. */
  async #verify(): Promise<void> {
    const store = this.#store
    for (const snapshot of [...store.snapshots, store.snapshot()]) {
      const { problems } = await (await store.read(snapshot)).verify({})
      // The restores judge the gaps.
      const badObjects = problems.filter(({ gap }) => gap === undefined)
      if (badObjects.length > 0) throw new Violation('verify', JSON.stringify(badObjects))
    }
  }

  /** The oldest and the newest exact point that are left, and at times the first one after some trouble. */
  async #choose(history: readonly Point[]): Promise<Point[]> {
    const store = this.#store
    const { prng } = this.#user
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

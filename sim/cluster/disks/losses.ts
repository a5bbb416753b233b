/**
 * Disks that lose what they had stored, while another replica has it. The checks of the cluster
 * profile stay as they are: nothing that was acknowledged or read may be lost.
 *
 * - `rollback`: the whole disk goes back to a snapshot, of the running or the cleanly stopped node.
 *   Other faults strike between the snapshot and the rollback.
 * - `dropped flushes`: for some seconds the disk stores nothing that it is told to flush, except
 *   for the metadata log. Then the power goes.
 * - `older folder`, `lost folder`: one partition's folder is an older copy, or is gone.
 *
 * The loss hits a node that leads, or two of them. Mostly the other nodes go down with it or just
 * before, so that the controller elects it again.
 *
 * A replica that has no evidence of its loss waits only for a session for the others. So all nodes
 * start within a second, and the nemesis rests until the cluster is whole. Only the node with the
 * loss may go down again meanwhile.
 */
import type { Prng } from '#foundation/base'
import type { DiskSnapshot } from '#foundation/simulated'
import { METADATA_LOG_DIRECTORY } from '#broker/quorum'
import type { SimClient } from '../../client.ts'
import { Violation } from '../../violation.ts'
import type { Cluster, ClusterNode } from '../cluster.ts'
import type { Nemesis } from '../nemesis.ts'
import { LOG_DIR } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'
import type { ClusterScene } from '../scene.ts'
import { doVotersAgree, isAnyLogDamaged, isEveryCopyIntact } from './intact.ts'

type LossKind = 'rollback' | 'dropped flushes' | 'older folder' | 'lost folder'
/** Takes the records from a stopped node. */
type Damage = () => void

const METADATA_LOG = `${LOG_DIR}/${METADATA_LOG_DIRECTORY}`
/** A drive that drops flushes of everything, or only those of the large files. */
const DROPPED = [new RegExp(`^(?!${METADATA_LOG})`), /^(?!.*__cluster_metadata).*\.(log|journal)$/]
const WHOLE_MS_MAX = 120_000
const REPAIR_MS_MAX = 20_000
const DARK_MS_MAX = 1_000

export class DiskLosses {
  readonly #scene: ClusterScene<ClusterProfile>
  readonly #cluster: Cluster
  readonly #nemesis: Nemesis
  readonly #client: SimClient
  readonly #profile: ClusterProfile
  readonly #prng: Prng

  constructor(scene: ClusterScene<ClusterProfile>, nemesis: Nemesis, client: SimClient) {
    this.#scene = scene
    this.#cluster = scene.cluster
    this.#nemesis = nemesis
    this.#client = client
    this.#profile = scene.profile
    this.#prng = client.process.world.prng('losses')
  }

  /**
   * Throws {@link Violation} if the cluster does not become whole.
   *
   * @param difference where the files of two replicas differ, or null
   */
  async run(difference: () => string | null): Promise<void> {
    const kinds: LossKind[] = ['rollback', 'rollback', 'dropped flushes', 'older folder']
    // Otherwise the lost folder may have the only copy of a record, and an operator has to decide.
    if (this.#isSecondCopyAssured) kinds.push('lost folder')
    for (let i = 0; i < (this.#profile.diskLosses ?? 0); i++) {
      await this.#someTime()
      await this.#lose(this.#prng.pick(kinds))
      // A copy with a hole is not intact. The last comparison reports one that stays.
      for (let ms = 0; ms < REPAIR_MS_MAX && difference() !== null; ms += 500) {
        await this.#client.sleep(500)
      }
      this.#nemesis.wake()
    }
  }

  async #lose(kind: LossKind): Promise<void> {
    const victims = this.#pickVictims(kind)
    const snapshots = new Map<ClusterNode, DiskSnapshot>()
    if (kind === 'rollback') {
      for (const node of victims) snapshots.set(node, await this.#snapshot(node))
      await this.#someTime()
    }
    this.#nemesis.rest()
    await this.#becomeWhole()
    // The comparison after the last loss leaves out the compacted topics, whose replicas differ.
    for (let ms = 0; ms < REPAIR_MS_MAX && isAnyLogDamaged(this.#cluster); ms += 500) {
      await this.#client.sleep(500)
    }
    const folders = victims.map((node) => this.#folderOf(node))
    if (kind === 'dropped flushes') {
      for (const { machine } of victims) machine.volume.liesAboutSyncs = this.#prng.pick(DROPPED)
    }
    await this.#client.sleep(this.#prng.float() * this.#prng.pick([300, 7_000]))
    await this.#becomeWhole()

    const keepsMetadata = !this.#mayLoseMetadata(victims)
    const damages = victims.map((node, i): Damage => {
      if (kind === 'rollback') return () => rollBack(node, snapshots.get(node), keepsMetadata)
      if (kind === 'dropped flushes') return () => node.powerCut()
      return () => replaceFolder(node, folders[i], kind === 'lost folder')
    })
    this.#client.process.world.note(`nemesis: ${kind} on ${victims.map(({ id }) => id).join(' ')}`)
    await this.#goDown(victims, kind !== 'dropped flushes' && keepsMetadata, damages)
    await this.#comeBack(victims)
    this.#scene.count(kind === 'dropped flushes' ? 'dropped flushes' : `${kind}s`)
  }

  /** Leaders, if there are any. Two only where a third replica stays intact. */
  #pickVictims(kind: LossKind): ClusterNode[] {
    const { nodes } = this.#cluster
    const leads = ({ running }: ClusterNode): boolean =>
      [...(running?.parts.membership.partitions?.openPartitions() ?? [])].some(
        ({ leader }) => leader,
      )
    const first = this.#prng.pick(nodes.some(leads) ? nodes.filter(leads) : nodes)
    if (nodes.length < 3 || kind === 'lost folder' || this.#prng.chance(0.75)) return [first]
    return [first, this.#prng.pick(nodes.filter((node) => node !== first))]
  }

  async #snapshot(node: ClusterNode): Promise<DiskSnapshot> {
    // A node that is being wiped is not formatted.
    while (node.isHeld) await this.#client.sleep(100)
    const view = this.#prng.pick(['files', 'device', 'stopped'] as const)
    if (view !== 'stopped') return node.machine.volume.snapshot('/', view)
    node.isHeld = true
    await node.stop()
    node.isHeld = false
    return node.machine.volume.snapshot()
  }

  /** A copy of the folder of one of the node's replicas, if it has any. */
  #folderOf({ running, machine }: ClusterNode): DiskSnapshot | undefined {
    const dirs = [...(running?.parts.logs.list() ?? [])].map(({ dir }) => dir)
    return dirs.length === 0 ? undefined : machine.volume.snapshot(this.#prng.pick(dirs))
  }

  /** Raft needs each voter to keep what it has flushed, unless both other voters have it too. */
  #mayLoseMetadata(victims: readonly ClusterNode[]): boolean {
    const voters = this.#cluster.nodes.filter(({ isVoter }) => isVoter)
    const hit = victims.filter(({ isVoter }) => isVoter).length
    if (hit === 0) return true
    const running = voters.flatMap((node) => node.running ?? [])
    return hit === 1 && voters.length === 3 && doVotersAgree(running)
  }

  /** The nodes rely only on a `min.insync.replicas` that is set. */
  get #isSecondCopyAssured(): boolean {
    return Number(this.#profile.nodes[0]?.properties.get('min.insync.replicas') ?? 1) > 1
  }

  /** Takes the victims down, and mostly the others too. */
  async #goDown(
    victims: readonly ClusterNode[],
    mayStopCleanly: boolean,
    damages: readonly Damage[],
  ): Promise<void> {
    const { nodes } = this.#cluster
    const prng = this.#prng
    const down = prng.chance(0.85) ? nodes : victims
    for (const node of down) node.isHeld = true
    for (const node of down) if (!victims.includes(node)) node.kill()
    // The last replica standing commits nothing alone, so the others stay intact.
    const outlives = down === nodes && victims.length === 1 && this.#isSecondCopyAssured
    if (outlives && mayStopCleanly && prng.chance(0.6)) {
      await this.#client.sleep(prng.float() * 3_000)
      if (prng.chance(0.5)) for (const node of victims) await node.stop()
    }
    for (const node of victims) node.kill()
    for (const damage of damages) damage()
    for (const { machine } of victims) machine.volume.liesAboutSyncs = false
  }

  async #comeBack(victims: readonly ClusterNode[]): Promise<void> {
    const prng = this.#prng
    const restart = async (node: ClusterNode): Promise<void> => {
      await this.#client.sleep(prng.float() * DARK_MS_MAX)
      node.start()
      node.isHeld = false
    }
    await Promise.all(this.#cluster.nodes.filter(({ isHeld }) => isHeld).map(restart))
    while (prng.chance(0.3)) {
      await this.#client.sleep(prng.float() * 2_500)
      const node = prng.pick(victims)
      node.isHeld = true
      if (prng.chance(0.5)) await node.stop()
      node.kill()
      await restart(node)
    }
    await this.#becomeWhole()
    const lines = victims.flatMap(({ process }) => process?.telemetry.lines ?? [])
    if (lines.some(({ event }) => event === 'partition.yielded')) this.#scene.count('handovers')
  }

  async #becomeWhole(): Promise<void> {
    const { world } = this.#client.process
    for (const endMs = world.nowMs + WHOLE_MS_MAX; !isEveryCopyIntact(this.#cluster);) {
      if (world.nowMs > endMs) throw new Violation('liveness', 'a replica stays out of sync')
      for (const node of this.#cluster.nodes) removeRefusedJournal(node)
      await this.#client.sleep(50)
    }
  }

  /** Long enough for a few of the nemesis's faults. */
  #someTime(): Promise<void> {
    return this.#client.sleep(this.#prng.float() * 3 * this.#profile.faultGapMs[1])
  }
}

/** A node refuses to start with a journal that it cannot read. The operator does what it advises. */
function removeRefusedJournal(node: ClusterNode): void {
  const path = /^Cannot replay (\S+): its first page/.exec(node.lastProblem?.message ?? '')?.[1]
  if (path === undefined || node.isAlive) return
  const { volume } = node.machine
  const place = volume.find(path, 'remove')
  volume.remove(place)
  volume.beginDirectorySync(place.directory)()
  node.lastProblem = null
}

function rollBack({ machine }: ClusterNode, to: DiskSnapshot | undefined, keepsMetadata: boolean) {
  const { volume } = machine
  const metadata = volume.snapshot(METADATA_LOG)
  if (to !== undefined) volume.restore(to)
  if (keepsMetadata) volume.restore(metadata)
}

/** Does nothing if the replica has moved or is gone. */
function replaceFolder({ machine }: ClusterNode, older: DiskSnapshot | undefined, isLost: boolean) {
  const { volume } = machine
  if (older === undefined || !volume.has(older.path)) return
  if (isLost) volume.remove(volume.find(older.path, 'remove'))
  else volume.restore(older)
}

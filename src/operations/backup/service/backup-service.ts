/**
 * The backup service, which runs on every broker with `backup.url`. It runs the archiver for as
 * long as its broker is the one elected to archive the cluster.
 */
import { crc32c } from '#foundation/base'
import type { Io, StoreSettings } from '#foundation/io'
import type { ArchiverReport } from '#kafka/http-reports'
import { backupRetentions, electedArchiver, longestRetentionMs } from '#kafka/metadata'
import type { BrokerAccess } from '../source/local-broker.ts'
import { BegunMark } from './begun-mark.ts'
import { BackupEventLog } from './event-log.ts'
import type { Launch } from './launch.ts'
import type { ArchiverSetup, BrokerSide } from './link.ts'
import { registerArchiverMetrics } from './metrics.ts'
import { StampKeeper } from './stamp-keeper.ts'
import type { MarkingNode } from './stamp-keeper.ts'
import { ArchiverSupervisor } from './supervisor.ts'
import { Views } from './views.ts'
import type { FollowedMetadata } from './views.ts'

/** How long a stopping node waits for a last point. */
const FINAL_POINT_MS = 3_000

/** What the service needs of its node. */
export interface BackupNode extends Omit<ArchiverSetup, 'isBegun' | 'retentionMs'>, MarkingNode {
  readonly io: Io
  readonly metadata: FollowedMetadata & { onChange(listener: () => void): void }
  readonly interBrokerName: string
  access(brokerId: number): Promise<BrokerAccess>
}

export class BackupService {
  readonly #node: BackupNode
  readonly #launch: Launch
  readonly #begun: BegunMark
  #elected: { readonly supervisor: ArchiverSupervisor; readonly removeMetrics: () => void } | null =
    null
  #isStopped = false
  /** The longest of all brokers' retentions, which the archiver uses. */
  #retentionMs = -1

  constructor(node: BackupNode, launch: Launch) {
    this.#node = node
    this.#launch = launch
    this.#begun = new BegunMark(node, placeOf(node.clusterId, node.store), (isBegun) =>
      this.#elected?.supervisor.setBegun(isBegun),
    )
    node.metadata.onChange(() => this.#follow())
    this.#follow()
  }

  get isArchiver(): boolean {
    return this.#elected !== null
  }

  /** Null unless this broker is the archiver. */
  async report(withEnds: boolean): Promise<ArchiverReport | null> {
    if (this.#elected === null) return null
    const status = await this.#elected.supervisor.refresh(withEnds)
    const { line, point, condition, checkedAtMs, sharesDisk, ageMs, troubles, gaps } = status
    const { nodeId, store, key, intervalMs, checkIntervalMs, metadata } = this.#node
    const brokerRetentions = backupRetentions(metadata.image.cluster)
    return {
      role: 'archiver',
      archiverId: nodeId,
      url: store.url,
      isEncrypted: key !== undefined,
      intervalMs,
      retentionMs: this.#retentionMs,
      brokerRetentions,
      ...(line && { line }),
      point,
      condition,
      check: { intervalMs: checkIntervalMs, checkedAtMs },
      sharesDisk,
      ageMs,
      troubles,
      gaps,
      candidateIds: brokerRetentions.map(({ brokerId }) => brokerId),
    }
  }

  /** Call it while the broker still serves, so that the last point has all its records. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#resign(FINAL_POINT_MS)
    this.#begun.close()
  }

  #follow(): void {
    this.#begun.follow()
    this.#followRetention()
    const { io, metadata, nodeId } = this.#node
    const isElected = electedArchiver(metadata.image.cluster) === nodeId
    if (this.#isStopped || isElected === this.isArchiver) return
    if (isElected) return this.#takeOver()
    io.telemetry.log('info', 'backup.resigned', `Broker ${nodeId} no longer archives the backup`)
    void this.#resign(0)
  }

  #followRetention(): void {
    const retentionMs = longestRetentionMs(backupRetentions(this.#node.metadata.image.cluster))
    if (retentionMs === this.#retentionMs) return
    this.#retentionMs = retentionMs
    this.#elected?.supervisor.setRetention(retentionMs)
  }

  #takeOver(): void {
    const { io, nodeId, clusterId, store, key, intervalMs } = this.#node
    const how = key === undefined ? 'without encryption' : 'encrypted'
    const message = `Broker ${nodeId} archives the cluster's backup to ${store.url}, ${how}`
    io.telemetry.log('info', 'backup.elected', message, { url: store.url })
    const { checkIntervalMs, logDirs } = this.#node
    const setup = { nodeId, clusterId, store, key, intervalMs, checkIntervalMs, logDirs }
    const broker = this.#brokerSide()
    const supervisor = new ArchiverSupervisor(io, () =>
      this.#launch(
        { ...setup, retentionMs: this.#retentionMs, isBegun: this.#begun.isSet },
        broker,
      ),
    )
    this.#elected = { supervisor, removeMetrics: registerArchiverMetrics(io, supervisor) }
  }

  async #resign(finalPointMs: number): Promise<void> {
    const elected = this.#elected
    this.#elected = null
    elected?.removeMetrics()
    await elected?.supervisor.end(finalPointMs)
  }

  #brokerSide(): BrokerSide {
    const { io, metadata, interBrokerName, store } = this.#node
    const views = new Views(io.clock, metadata, interBrokerName)
    const keeper = new StampKeeper(this.#node)
    const eventLog = new BackupEventLog(io, store.url)
    return {
      view: async (known) => views.view(known),
      catchUp: (offsetLast) => views.catchUp(offsetLast),
      metadataFile: (version) => views.metadataFile(version),
      stamps: async () => keeper.stamps,
      keepStamps: (stamps) => keeper.keep(stamps),
      access: (brokerId) => this.#node.access(brokerId),
      noteBegun: () => this.#begun.set(),
      emit: async (event) => eventLog.note(event),
    }
  }
}

/** A hash of where the archive lies. Another place, or a restored cluster, may begin a new one. */
function placeOf(clusterId: string, { url }: StoreSettings): string {
  const place = Buffer.from(`${url.replace(/\/+$/, '')}/${clusterId}`)
  return crc32c(place).toString(16).padStart(8, '0')
}

/**
 * Tells the backup that this broker has erased values of compacted topics. The archiver copies only
 * appended data, so the backup would otherwise keep those values. The broker stores a marker for
 * each erasure in the cluster's metadata, where later archivers find it too.
 */
import { archiverCandidates, erasuresOf, ERASURES_KEY, formatErasures } from '#kafka/metadata'
import type { SettingFailure } from '#kafka/metadata'
import type { ClusterController } from '#broker/controller'
import type { NodeCore } from './node-core.ts'
import { storeSetting } from './store-setting.ts'

const TOKEN_BYTES = 6

export class ErasureMarks {
  readonly #core: NodeCore
  readonly #controller: ClusterController
  /** Tokens by topic id. This broker's metadata may lag behind them. */
  #marks: Map<string, string> | undefined
  #storing: Promise<unknown> = Promise.resolve()

  constructor(core: NodeCore, controller: ClusterController) {
    this.#core = core
    this.#controller = controller
  }

  /** Resolves with null when the marks are stored, or if the cluster never had a backup. */
  add(topicIds: readonly string[]): Promise<SettingFailure | null> {
    const store = () => this.#store(topicIds)
    // Each value replaces the last one.
    return (this.#storing = this.#storing.then(store, store))
  }

  async #store(topicIds: readonly string[]): Promise<SettingFailure | null> {
    const { io, identity, metadata } = this.#core
    const { image, settings } = metadata
    const hasBackup =
      archiverCandidates(image.cluster).length > 0 || settings.get('backup.archive.begun') !== ''
    if (!hasBackup) return null
    const token = io.entropy.randomBytes(TOKEN_BYTES).toString('hex')
    const marks = this.#marks ?? erasuresOf(image.configs.ofBroker(identity.nodeId))
    for (const topicId of topicIds) marks.set(topicId, token)
    const value = formatErasures(marks, image, token)
    this.#marks = erasuresOf(new Map([[ERASURES_KEY, value]]))
    return storeSetting(this.#controller, String(identity.nodeId), ERASURES_KEY, value)
  }
}

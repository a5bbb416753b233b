/**
 * Tells the controller which of this broker's log dirs are cordoned (KIP-1066). Only the broker can
 * turn the paths of `cordoned.log.dirs` into directory ids, so they travel in its heartbeats.
 */
import type { Uuid } from '#foundation/base'
import { CORDONED_DIRS_SINCE, CORDONED_LOG_DIRS, metadataVersionName } from '#kafka/metadata'
import type { BrokerSettings } from '#kafka/metadata'
import type { LogDirCordon } from '#broker/server'
import { cordonedDirs, cordonProblem } from '../config/log-dirs.ts'
import type { NodeCore } from '../node-core.ts'

type Node = Pick<NodeCore, 'io' | 'config' | 'identity' | 'logs' | 'metadata'>

export class BrokerCordon implements LogDirCordon {
  readonly #node: Node
  #paths = ''
  #warning: string | null = null

  constructor(node: Node) {
    this.#node = node
  }

  /** For the heartbeat. Null where the metadata.version has no cordons. */
  directoryIds(): Uuid[] | null {
    const { logs, metadata } = this.#node
    if (metadata.image.features.metadataVersion < CORDONED_DIRS_SINCE) return null
    return logs.dirs.flatMap(({ directoryId, holdsPartitions, isCordoned }) =>
      directoryId !== null && holdsPartitions && isCordoned ? [directoryId] : [],
    )
  }

  validate(settings: BrokerSettings): string | null {
    return cordonProblem(settings, this.#node.config.logDirs)
  }

  get isKnownToController(): boolean {
    const { identity, metadata } = this.#node
    const wanted = this.directoryIds() ?? []
    const known = metadata.image.cluster.broker(identity.nodeId)?.cordonedDirectories ?? []
    return wanted.length === known.length && wanted.every((id) => known.includes(id))
  }

  /** Logs the present cordon and each later change, and calls `onChange` for them. */
  watch(onChange: () => void): void {
    const look = (): void => {
      this.#warn()
      if (this.#logChange()) onChange()
    }
    look()
    this.#node.metadata.onChange(look)
  }

  #logChange(): boolean {
    const { io, config, metadata } = this.#node
    const paths = cordonedDirs(metadata, config.logDirs).join(', ')
    if (paths === this.#paths) return false
    this.#paths = paths
    const message =
      paths === '' ? 'No log directory is cordoned any more' : `Cordoned log directories: ${paths}`
    io.telemetry.log('info', 'log.dir.cordoned', message)
    return true
  }

  #warn(): void {
    const warning = this.#whyIneffective()
    if (warning === this.#warning) return
    this.#warning = warning
    if (warning !== null) this.#node.io.telemetry.log('warn', 'config.ignored', warning)
  }

  #whyIneffective(): string | null {
    const { image, settings } = this.#node.metadata
    if (settings.get(CORDONED_LOG_DIRS).length === 0) return null
    if (image.features.metadataVersion < CORDONED_DIRS_SINCE) {
      return `${CORDONED_LOG_DIRS} has no effect until metadata.version is ${metadataVersionName(CORDONED_DIRS_SINCE)}`
    }
    const problem = this.validate(settings)
    return problem && `An entry of ${CORDONED_LOG_DIRS} has no effect: ${problem}`
  }
}

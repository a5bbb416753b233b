/**
 * Registers the metrics that every node has, whatever its roles: controller, quorum, log dirs and
 * process.
 */
import type { Io } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import type { LogManager } from '#storage/log'
import type { Controller } from '#broker/controller'
import type { Quorum } from '#broker/quorum'
import { registerControllerMetrics } from './controller-metrics.ts'
import {
  registerLogDirMetrics,
  registerDiskSpaceMetrics,
  registerDiskWaitMetrics,
} from './log-dir-metrics.ts'
import { registerProcessMetrics } from './process-metrics.ts'
import { registerQuorumMetrics } from './quorum-metrics.ts'

interface NodeMetricSources {
  readonly io: Io
  readonly logs: LogManager
  readonly quorum: Quorum
  readonly controller: Controller
  readonly config: { readonly isController: boolean }
  readonly metadata: { readonly image: MetadataImage }
}

/** Registers the controller, quorum, log dir and process metrics. Call once. */
export function registerNodeMetrics(node: NodeMetricSources): void {
  const { io, logs, quorum, controller, config, metadata } = node
  const { metrics } = io.telemetry
  registerControllerMetrics(metrics, controller, () => metadata.image, config)
  registerQuorumMetrics(io, quorum)
  registerLogDirMetrics(metrics, () => logs.dirs)
  registerDiskSpaceMetrics(io, logs.dirs)
  registerDiskWaitMetrics(metrics, logs.dirs)
  registerProcessMetrics(io)
}

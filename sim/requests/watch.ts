/** What no request may make a node do. `Cluster` itself reports failed assertions. */
import type { Telemetry } from '#foundation/io'
import type { ClusterNode } from '../cluster/cluster.ts'
import { Violation } from '../violation.ts'

/** A node survives these, but each means that a request has reached a bug. */
const FORBIDDEN_EVENTS: ReadonlySet<string> = new Set([
  'request.failed',
  'node.task.failed',
  'envelope.failed',
  'coordinator.load.failed',
  'log.dir.failed',
])

/** Fails the run as soon as the node logs such an event, or ends by itself. */
export function watch(node: ClusterNode): void {
  const { world } = node.machine
  node.ioOf = ({ io }) => {
    const log: Telemetry['log'] = (level, event, message, fields) => {
      io.telemetry.log(level, event, message, fields)
      if (!FORBIDDEN_EVENTS.has(event)) return
      const detail = String(fields?.['stack'] ?? '')
      world.fail(new Violation(event, `node ${node.id}: ${message.slice(0, 1_000)}\n${detail}`))
    }
    return { ...io, telemetry: { metrics: io.telemetry.metrics, log } }
  }
  node.onEnded = ({ message }) => world.fail(new Violation('node ended', `${node.id}: ${message}`))
}

import { LogLevels } from '../../io/index.ts'
import type { Telemetry } from '../../io/index.ts'
import type { PropertySource } from '../config/server-properties.ts'

/**
 * The telemetry of a node, at the levels that its sources ask for; a later source wins. Telemetry
 * that writes every line gets levels here, so that they can be changed on any node.
 */
export function withLevels(telemetry: Telemetry, sources: readonly PropertySource[]): Telemetry {
  const { metrics, levels = new LogLevels('debug') } = telemetry
  for (const { logLevels = [] } of sources) {
    for (const [logger, threshold] of logLevels) levels.set(logger, threshold)
  }
  return {
    metrics,
    levels,
    log: (level, event, message, fields) => {
      if (levels.writes(level, event)) telemetry.log(level, event, message, fields)
    },
  }
}

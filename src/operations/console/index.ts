/** The web console's back end. Importing this file loads none of it; see README.md. */
import type { WebConsole } from '#broker/http'
import type { ConsoleHost } from './gate/gate.ts'

export type { BrokerLink } from './core/user-link.ts'

export async function loadConsole(host: ConsoleHost): Promise<WebConsole> {
  const { openGate } = await import('./gate/gate.ts')
  return openGate(host)
}

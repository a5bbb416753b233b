/** The web console's back end. Importing this file loads none of it; see README.md. */
import type { VisitorHandler } from '../security/http/index.ts'
import type { ConsoleGate, ConsoleHost } from './gate/gate.ts'

export type { ConsoleHost }
export type { BrokerLink } from './core/user-link.ts'

export function isConsolePath(path: string): boolean {
  return path === '/' || path.startsWith('/console/')
}

export class WebConsole {
  readonly #host: () => ConsoleHost
  #gate: Promise<ConsoleGate> | null = null

  /** @param host called once, at the first request for the console */
  constructor(host: () => ConsoleHost) {
    this.#host = host
  }

  /** A handler that answers the console's paths and passes all others to `next`. */
  inFrontOf(next: VisitorHandler): VisitorHandler {
    return async (request, visitor) => {
      const path = new URL(request.url).pathname
      const isOurs = isConsolePath(path) || path === '/api/flush'
      if (!isOurs) return next(request, visitor)
      this.#gate ??= import('./gate/gate.ts').then(({ openGate }) => openGate(this.#host()))
      return (await this.#gate).fetch(request, visitor)
    }
  }

  /** Ends the live streams and the worker thread. */
  async close(): Promise<void> {
    await (await this.#gate)?.close()
  }
}

/** The web console's back end. Importing this file loads none of it; see README.md. */
import type { HttpHandler } from '../io/index.ts'
import type { ConsoleGate, ConsoleHost } from './gate/gate.ts'

export type { ConsoleHost }

export class WebConsole {
  readonly #host: () => ConsoleHost
  #gate: Promise<ConsoleGate> | null = null

  /** @param host called once, at the first request for the console */
  constructor(host: () => ConsoleHost) {
    this.#host = host
  }

  /** A handler that answers the console's paths and passes all others to `next`. */
  inFrontOf(next: HttpHandler): HttpHandler {
    return async (request) => {
      const path = new URL(request.url).pathname
      const isOurs = path === '/' || path.startsWith('/console/') || path === '/api/flush'
      if (!isOurs) return next(request)
      this.#gate ??= import('./gate/gate.ts').then(({ openGate }) => openGate(this.#host()))
      return (await this.#gate).fetch(request)
    }
  }

  /** Ends the live streams and the worker thread. */
  async close(): Promise<void> {
    await (await this.#gate)?.close()
  }
}

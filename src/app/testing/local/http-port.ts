/** A broker's real HTTP port. It stays bound across restarts, and answers 503 while the broker is down. */
import { serveHttp } from '#foundation/io'
import type { HttpHandler, Io } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import type { Address } from '#client'

export interface HttpPort extends Address {
  /** The seam through which one process of the broker takes over the port. */
  serverFor(process: SimProcess): NonNullable<Io['serveHttp']>
  close(): Promise<void>
}

const unavailable: HttpHandler = () =>
  new Response('The test has stopped or paused this broker\n', { status: 503 })

export async function openHttpPort(): Promise<HttpPort> {
  let current = unavailable
  const releases: (() => Promise<void>)[] = []
  const forward: HttpHandler = (request, peer) => current(request, peer)
  const server = await serveHttp({ host: '127.0.0.1', port: 0 }, () => Promise.resolve(forward))
  const { host, port } = server
  return {
    host,
    port,
    serverFor: (process) => (_address, load, release) => {
      let loading: Promise<HttpHandler> | null = null
      current = async (request, peer) => {
        const handler = await (loading ??= load())
        return (process.isDead || process.isFrozen ? unavailable : handler)(request, peer)
      }
      process.own({ die: () => void release() })
      releases.push(release)
      return Promise.resolve({ host, port, close: () => Promise.resolve() })
    },
    async close() {
      await Promise.all(releases.map((release) => release()))
      await server.close()
    },
  }
}

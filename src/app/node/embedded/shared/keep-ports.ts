/**
 * Gives each listener with port 0 the port that it had in the process that last ran the shared
 * node. Runs in the node's thread.
 */
import { NetworkError, sleep } from '#foundation/io'
import type { Io } from '#foundation/io'
import type { Ports } from '../../address-file/format.ts'
import { mergeProperties } from '../../config/server-properties.ts'
import type { PropertySource } from '../../config/server-properties.ts'

const KEYS = ['listeners', 'http.listener', 'schema.registry.listener']
/** `NAME://host:0` of a Kafka listener, or `host:0` with an optional scheme. */
const ANY_PORT = /^(?:([\w.-]+):\/\/)?\[?(.*?)\]?:0$/
/** An outgoing connection of any program may have the port for a moment. */
const PATIENCE_MS = 1000
const RETRY_MS = 50

/** Returns the settings that do so. A listener whose port stays taken keeps its 0. */
export async function keepPorts(
  io: Io,
  sources: readonly PropertySource[],
  ports: Ports,
): Promise<PropertySource> {
  // Without the listener that `cluster.join` adds. It would count as the user's, and lose its security.
  const properties = mergeProperties(sources)
  const endMs = io.clock.monotonicMs() + PATIENCE_MS
  const keep = async (key: string, listener: string): Promise<string> => {
    const [, name = '', host] = ANY_PORT.exec(listener) ?? []
    const port = ports[key === 'listeners' ? name.toUpperCase() : key]
    if (host === undefined || port === undefined) return listener
    return (await becomesFree(io, host, port, endMs)) ? `${listener.slice(0, -1)}${port}` : listener
  }
  const kept = new Map<string, string>()
  for (const key of KEYS) {
    const given = (properties.get(key) ?? '').split(',').map((listener) => listener.trim())
    const value = (await Promise.all(given.map((listener) => keep(key, listener)))).join()
    if (value !== given.join()) kept.set(key, value)
  }
  return { origin: 'command line', properties: kept }
}

async function becomesFree(io: Io, host: string, port: number, endMs: number): Promise<boolean> {
  for (;;) {
    try {
      const listener = await io.network.listen({ host, port }, (client) => client.destroy())
      await listener.close()
      return true
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      if (error.code !== 'ADDRESS_IN_USE' || io.clock.monotonicMs() >= endMs) return false
    }
    await sleep(io.clock, RETRY_MS)
  }
}

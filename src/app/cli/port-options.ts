/**
 * Parses the port options of `start`, and turns `--kafka-port` and `--http-port` into the listener
 * settings of a single node.
 */
import { BrokerSettings } from '#kafka/metadata'
import type { PropertySource } from '#app/node'
import { UsageError } from './failure.ts'

export interface PortOptions {
  readonly kafkaPort?: string
  readonly httpPort?: string
  readonly controllerPort?: string
}

export function readPort(option: string, text: string): number {
  const port = Number(text)
  if (Number.isInteger(port) && port > 0 && port < 65_536) return port
  throw new UsageError(`Cannot use ${option} ${text}: wanted a port from 1 to 65535`)
}

/**
 * For a node without `--nodes`: the source that moves its default listeners, or those of the image,
 * to other ports. Listeners that the user has configured keep theirs. Throws UsageError.
 */
export function fromPortOptions(
  { kafkaPort, httpPort, controllerPort }: PortOptions,
  sources: readonly PropertySource[],
): PropertySource {
  if (controllerPort !== undefined) {
    throw new UsageError(
      'Cannot use --controller-port without --nodes: a single node has none, and a node of a cluster has it in listeners or --join',
    )
  }
  const image = sources.find(({ origin }) => origin === 'image')
  const properties = new Map<string, string>()
  const options = [
    ['--kafka-port', kafkaPort, ['listeners', 'advertised.listeners', 'cluster.join']],
    ['--http-port', httpPort, ['http.listener']],
  ] as const
  for (const [option, text, keys] of options) {
    if (text === undefined) continue
    const port = readPort(option, text)
    const defaults = new BrokerSettings(new Map(image?.properties))
    for (const key of keys) {
      const given = sources.findLast((it) => it !== image && it.properties.has(key))
      if (given !== undefined) {
        const where = given.variables?.get(key) ?? `the ${given.origin}`
        throw new UsageError(`Cannot use ${option}: ${where} sets ${key}. Give the port there`)
      }
      const address = String(defaults.get(key) ?? '')
      if (address !== '') properties.set(key, address.replace(/\d+$/, String(port)))
    }
  }
  return { origin: 'command line', properties }
}

import type { Io } from '#foundation/io'
import { BrokerSettings, planListeners } from '#kafka/metadata'
import { resolveProviders } from '#kafka/security'
import { allProperties, ConfigError, mergeProperties } from './server-properties.ts'
import type { PropertySource } from './server-properties.ts'

/**
 * Fills in the placeholders of `config.providers`. If one has no value, a secured node throws
 * ConfigError. Other nodes warn, because they may never read that key.
 */
export function withProvidedValues(
  sources: readonly PropertySource[],
  io: Pick<Io, 'disk' | 'environment'>,
): readonly PropertySource[] {
  // Without the listener that `cluster.join` adds. It would count as the user's, and lose its security.
  const given = mergeProperties(sources)
  if (!given.has('config.providers')) return sources
  const { properties, problems } = resolveProviders(given, io)
  const warnings = [...problems.values()]
  const filled = sources.map((source, index) => ({
    ...source,
    properties: new Map([...properties].filter(([key]) => source.properties.has(key))),
    warnings: [...(source.warnings ?? []), ...(index === 0 ? warnings : [])],
  }))
  if (warnings.length > 0 && isSecured(new BrokerSettings(allProperties(filled))))
    throw new ConfigError(warnings.join('\n'))
  return filled
}

function isSecured(settings: BrokerSettings): boolean {
  const { listeners } = planListeners(settings).plan
  return (
    settings.get('authorizer.class.name') !== '' ||
    listeners.some(({ securityProtocol }) => securityProtocol !== 'PLAINTEXT')
  )
}

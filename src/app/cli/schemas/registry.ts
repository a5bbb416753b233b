/**
 * Makes the schema registry client of a command: for the registry that the user names, or else for
 * the cluster's own.
 */
import { nodeFetchJsonAs } from '#foundation/io'
import { parseBootstrap } from '#client'
import type { ClusterClient } from '#client'
import type { SchemaRegistry } from '#client/registry'
import type { ClusterOptions } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import type { ChosenCluster } from '../profile.ts'

export interface RegistryOptions extends ClusterOptions {
  readonly schemaRegistry?: string | undefined
}

export const REGISTRY_FLAG = [
  '--schema-registry <url>',
  "else HIGHWATER_SCHEMA_REGISTRY, schema.registry.url of --command-config, the context's, the cluster's own",
] as const

/** @param flag the option that takes the file */
export function loginAdviceFor(flag: string): string {
  return `put schema.registry.url with basic.auth.user.info or bearer.auth.token into the file of ${flag}`
}

/** Rejects as {@link namedRegistry} and {@link builtInRegistry} do. */
export async function openRegistry(
  options: RegistryOptions,
  client: ClusterClient,
  cluster: ChosenCluster,
): Promise<SchemaRegistry> {
  return (await namedRegistry(options, cluster)) ?? builtInRegistry(client, cluster)
}

/**
 * Returns null if nothing names a registry. If the properties name one, their login and their
 * certificate go to no other. It sends no request.
 *
 * @throws ArgumentError for a bad URL or token; UsageError for bad properties
 */
export async function namedRegistry(
  options: RegistryOptions,
  cluster: Pick<ChosenCluster, 'readRegistryConfig' | 'schemaRegistry'>,
  env = process.env,
  loginAdvice = loginAdviceFor('--command-config'),
): Promise<SchemaRegistry | null> {
  const config = cluster.readRegistryConfig?.()
  const ofVariable =
    (options.context ?? options.data) === undefined ? env['HIGHWATER_SCHEMA_REGISTRY'] : undefined
  const url = options.schemaRegistry ?? (ofVariable || config?.url || cluster.schemaRegistry)
  if (!url) return null
  const { parseRegistryUrls, registryAccess, SchemaRegistry } = await import('#client/registry')
  const originsOf = (urls: string): string[] => parseRegistryUrls(urls).map((it) => it.origin)
  const isOwn = originsOf(url).every((it) => originsOf(config?.url ?? url).includes(it))
  return new SchemaRegistry({
    access: registryAccess(url, isOwn ? config?.login : {}),
    fetchJson: nodeFetchJsonAs({ tls: (isOwn && config?.tls) || null }),
    timeoutMs: options.timeout,
    loginAdvice,
  })
}

/**
 * Asks the brokers. The login and the certificates are those for Kafka, unless the properties have
 * some for a registry. Rejects with UsageError if there is none, or with the cluster's error.
 */
export async function builtInRegistry(
  client: ClusterClient,
  cluster: ChosenCluster,
): Promise<SchemaRegistry> {
  const { findRegistry } = await import('#client/registry')
  const given = cluster.readRegistryConfig?.()
  // What the properties have for another registry stays with that one.
  const config = given?.url === undefined ? given : undefined
  const found = await findRegistry(client, {
    bootstrap: parseBootstrap(cluster.bootstrap),
    login: config?.login ?? {},
    fetchJson: nodeFetchJsonAs({ tls: config?.tls ?? cluster.security?.tls ?? null }),
    timeoutMs: client.timeoutMs,
    loginAdvice: "pass --command-config with a Kafka user's login",
  })
  if (typeof found !== 'string') return found
  throw new UsageError(
    `Cannot find the cluster's schema registry: ${found}. Any registry can be named with --schema-registry`,
  )
}

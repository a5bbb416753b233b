/**
 * Supplies the default settings, mounted configuration file and secret files of a node inside
 * Highwater's container image (`deploy/image/`), so that it can stand in for the images of Apache
 * Kafka, Confluent and Bitnami. Paths and defaults are from `docker/` in Apache Kafka's sources.
 * Whatever the user sets wins.
 */
import { isAlone } from './node-config.ts'
import { ConfigError, mergeProperties } from './server-properties.ts'
import type { Environment, PropertySource } from './server-properties.ts'

type Exists = (path: string) => boolean

const MOUNTED_FILES = [
  '/mnt/shared/config/server.properties',
  '/bitnami/kafka/config/server.properties',
  '/opt/bitnami/kafka/config/server.properties',
]

const DATA_DIR = '/var/lib/kafka/data'
/** Where Apache Kafka's image writes without `log.dirs`. Here they exist only as mounted volumes. */
const APACHE_DATA_DIRS = ['/tmp/kafka-logs', '/tmp/kraft-combined-logs']

const BITNAMI_VOLUME = '/bitnami/kafka'
const BITNAMI_MOUNT = /^\S+ \/bitnami(\/kafka(\/data)?)? /m

/** The default of Apache Kafka's image, on which compose files without `CLUSTER_ID` rely. */
const CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw'

const SECRETS_DIR = '/etc/kafka/secrets'
/** Variables that name a file in {@link SECRETS_DIR}, and the variable that gets its path or its content. */
const SECRETS = [
  ['KAFKA_SSL_KEYSTORE_FILENAME', 'KAFKA_SSL_KEYSTORE_LOCATION', 'path'],
  ['KAFKA_SSL_KEYSTORE_CREDENTIALS', 'KAFKA_SSL_KEYSTORE_PASSWORD', 'content'],
  ['KAFKA_SSL_KEY_CREDENTIALS', 'KAFKA_SSL_KEY_PASSWORD', 'content'],
  ['KAFKA_SSL_TRUSTSTORE_FILENAME', 'KAFKA_SSL_TRUSTSTORE_LOCATION', 'path'],
  ['KAFKA_SSL_TRUSTSTORE_CREDENTIALS', 'KAFKA_SSL_TRUSTSTORE_PASSWORD', 'content'],
] as const

export function isInImage(environment: Environment): boolean {
  return environment['HIGHWATER_IMAGE_DEFAULTS'] === 'true'
}

/**
 * The image has Bitnami's folder, so that a new volume there is writable. For the choice of the data
 * directory it exists only if a volume covers it: else the data would go with the container.
 */
export function existsInImage(exists: Exists, readText: (path: string) => string): Exists {
  return (path) =>
    path === BITNAMI_VOLUME ? BITNAMI_MOUNT.test(readText('/proc/self/mounts')) : exists(path)
}

/** The `server.properties` that was mounted where one of the other images looks for it. */
export function mountedConfigFile(exists: Exists): string | undefined {
  return MOUNTED_FILES.find((path) => exists(path))
}

/**
 * Replaces the variables that name secret files. As in Apache Kafka's image, they count only if the
 * name of an advertised listener ends in `SSL`.
 *
 * @throws ConfigError
 */
export function withSecretFiles(
  environment: Environment,
  readText: (path: string) => string,
): Environment {
  const { KAFKA_ADVERTISED_LISTENERS: advertised = '' } = environment
  if (!advertised.includes('SSL://')) return environment
  const result = { ...environment }
  for (const [name, target, part] of SECRETS) {
    if (!environment[name]) continue
    const path = `${SECRETS_DIR}/${environment[name]}`
    result[name] = undefined
    try {
      result[target] = part === 'path' ? path : readText(path).replace(/[\r\n]+$/, '')
    } catch (error) {
      // The value is not quoted: by mistake it may be the password itself.
      const { code = 'unreadable' } = error as { code?: string }
      throw new ConfigError(`Cannot read the file in ${SECRETS_DIR} that ${name} names: ${code}`)
    }
  }
  return result
}

/** The source that goes before all of the user's `sources`. */
export function imageDefaults(sources: readonly PropertySource[], exists: Exists): PropertySource {
  const given = mergeProperties(sources)
  const properties = new Map([
    // Not log.dirs, which would win over the user's log.dir.
    ['log.dir', dataDir(exists)],
    ['http.listener', '0.0.0.0:9644'],
  ])
  if (!given.has('listeners') && !given.get('advertised.listeners')?.trim()) {
    properties.set('listeners', 'PLAINTEXT://:9092')
    // A client on the host can reach a published port, but cannot look up the container's name.
    if (isAlone(given)) properties.set('advertised.listeners', 'PLAINTEXT://localhost:9092')
  }
  return { origin: 'image', properties, defaultClusterId: CLUSTER_ID }
}

function dataDir(exists: Exists): string {
  if (exists(`${DATA_DIR}/meta.properties`)) return DATA_DIR
  if (exists(BITNAMI_VOLUME)) return `${BITNAMI_VOLUME}/data`
  return APACHE_DATA_DIRS.find((dir) => exists(dir)) ?? DATA_DIR
}

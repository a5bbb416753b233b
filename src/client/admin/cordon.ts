/** Cordons log directories, so that they take no new replicas (KIP-1066). */
import { CORDONED_LOG_DIRS, reasonInDocumentation } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, KafkaError } from '../errors.ts'
import { brokersWith, listBrokers } from './brokers.ts'
import { alterConfigs, describeConfigs } from './configs.ts'
import type { ConfigTarget, ConfigValue } from './configs.ts'
import { describeLogDirs } from './log-dirs.ts'
import type { LogDir } from './log-dirs.ts'

const ALL = '*'

/** True if the broker with these log directories takes no new replicas at all. */
export function isBrokerCordoned(dirs: readonly LogDir[]): boolean {
  const working = dirs.filter(({ error }) => error === null)
  return working.length > 0 && working.every(({ isCordoned }) => isCordoned)
}

/**
 * Cordons these log directories as well, or else the whole broker. Returns the paths that are
 * cordoned then. A Highwater broker has told the controller by that time; one of Apache Kafka does
 * so with its next heartbeat. Throws KafkaError, or ArgumentError for an unknown directory and for
 * a broker that is down.
 */
export async function cordonBroker(
  client: ClusterClient,
  brokerId: number,
  logDirs?: readonly string[],
): Promise<string[]> {
  const broker = await lookAt(client, brokerId, `cordon broker ${brokerId}`)
  const added = pathsOf(broker, logDirs ?? [])
  // `*` also covers the directories that the broker gets later.
  if (logDirs === undefined || broker.hasAll) return setCordon(client, broker, ALL)
  return setCordon(client, broker, [...new Set([...broker.cordoned, ...added])].join(','))
}

/** The reverse of {@link cordonBroker}. */
export async function uncordonBroker(
  client: ClusterClient,
  brokerId: number,
  logDirs?: readonly string[],
): Promise<string[]> {
  const broker = await lookAt(client, brokerId, `uncordon broker ${brokerId}`)
  const freed = pathsOf(broker, logDirs ?? broker.paths)
  const left = broker.cordoned.filter((path) => !freed.includes(path))
  if (left.length > 0) return setCordon(client, broker, left.join(','))
  // An empty value would hide a later one in the broker's file. So it is set only to override one.
  const fromFile = await setCordon(client, broker, null)
  return fromFile.length === 0 ? [] : setCordon(client, broker, '')
}

/** A running broker before the change. */
interface Found {
  readonly id: number
  /** For messages. */
  readonly action: string
  readonly paths: readonly string[]
  readonly cordoned: readonly string[]
  /** The value is `*`. */
  readonly hasAll: boolean
}

async function lookAt(client: ClusterClient, id: number, action: string): Promise<Found> {
  const [broker] = brokersWith(await listBrokers(client), [id])
  if (broker?.isFenced === true) {
    const why = 'it is down, and only a running broker can tell the controller of the change'
    throw new ArgumentError(`Cannot ${action}: ${why}`)
  }
  const setting = await describeSetting(client, id)
  // Older versions of Apache Kafka would store the value and ignore it.
  if (!setting || setting.isSensitive || reasonInDocumentation(setting.documentation)) {
    const why = 'its version cannot cordon log directories'
    throw new KafkaError(errorCodes.UNSUPPORTED_VERSION, action, why)
  }
  const dirs = await describeLogDirs(client, id, [])
  const hasAll = setting.value === ALL
  // Apache Kafka does not flag a cordoned directory that has failed.
  const named = setting.value?.split(',') ?? []
  const cordoned = dirs.filter(
    ({ path, isCordoned }) => isCordoned || hasAll || named.includes(path),
  )
  const [paths, cordonedPaths] = [dirs.map(({ path }) => path), cordoned.map(({ path }) => path)]
  return { id, action, paths, cordoned: cordonedPaths, hasAll }
}

/** The broker's spelling of these directories. Throws ArgumentError. */
function pathsOf({ paths, action }: Found, logDirs: readonly string[]): string[] {
  return logDirs.map((given) => {
    const path = paths.find((it) => it === given || it === given.replace(/[/\\]$/, ''))
    if (path !== undefined) return path
    const wanted = `one of its log directories ${paths.join(', ')}`
    throw new ArgumentError(`Cannot ${action}: found '${given}', wanted ${wanted}`)
  })
}

/** Sets or removes the value, and returns the cordoned paths once the broker has applied it. */
async function setCordon(
  client: ClusterClient,
  { id, action }: Found,
  value: string | null,
): Promise<string[]> {
  await alterConfigs(client, targetOf(id), [{ name: CORDONED_LOG_DIRS, value }], false)
  const backoff = new Backoff(client, client.timeoutMs)
  for (;;) {
    const setting = await describeSetting(client, id)
    if ((setting?.source === 'broker' ? setting.value : null) === value) break
    if (!(await backoff.wait())) {
      const why = 'the setting is stored, but the broker has not applied it yet'
      throw new KafkaError(errorCodes.REQUEST_TIMED_OUT, action, why)
    }
  }
  const dirs = await describeLogDirs(client, id, [])
  return dirs.filter(({ isCordoned }) => isCordoned).map(({ path }) => path)
}

async function describeSetting(
  client: ClusterClient,
  id: number,
): Promise<ConfigValue | undefined> {
  const values = await describeConfigs(client, targetOf(id), true)
  return values.find(({ name }) => name === CORDONED_LOG_DIRS)
}

function targetOf(brokerId: number): ConfigTarget {
  return { kind: 'broker', name: String(brokerId) }
}

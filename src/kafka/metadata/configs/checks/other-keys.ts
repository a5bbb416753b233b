/** Checks a node's configuration for unknown, refused and ineffective keys. */
import { closestKey, withoutSecrets } from '#foundation/base'
import { brokerConfig, brokerConfigNames } from '../broker/broker-configs.ts'
import type { ConfigProblem } from '../value.ts'
import { isWithoutEffect } from '../without-effect.ts'
import { foreignKey } from './foreign-keys.ts'
import { slipOf } from './slips.ts'

/** Broker key → the environment variable that its value comes from. */
export type Variables = ReadonlyMap<string, string>

export const NO_VARIABLES: Variables = new Map()

/** The key and, if there is one, the variable that set it, so that users can find it. */
function named(key: string, variables: Variables): string {
  const variable = variables.get(key)
  return variable === undefined ? key : `${key} (${variable})`
}

/** Adds the variable's name after the first mention of each known key in a message. */
export function nameVariables(message: string, variables: Variables): string {
  let told = message
  for (const key of variables.keys()) {
    const name = named(key, variables)
    if (brokerConfig(key) === undefined || !told.includes(key) || told.includes(name)) continue
    const word = new RegExp(`(?<![\\w.-])${key.replaceAll('.', '\\.')}(?![\\w-]|\\.\\w)`)
    told = told.replace(word, () => name)
  }
  return told
}

/** Applications name their own variables `KAFKA_…` too, and often share their environment with a node. */
function isShared(key: string, variables: Variables): boolean {
  return /^KAFKA_(?!CFG_)/.test(variables.get(key) ?? '')
}

/**
 * Whether an unknown key is meant for the backup, which must not run otherwise than its user thinks.
 * On a node without one, a shared variable may belong to another program.
 */
function isMeantForBackup(
  key: string,
  properties: ReadonlyMap<string, string>,
  variables: Variables,
): boolean {
  if (!key.startsWith('backup.')) return false
  return !isShared(key, variables) || Boolean(properties.get('backup.url')?.trim())
}

/** Lists of safe settings often name these beside the brokers' keys. */
const PRODUCER_KEYS = ['acks', 'enable.idempotence']

export interface OtherKeys {
  readonly errors: readonly ConfigProblem[]
  /** See `CheckedBrokerConfigs`. */
  readonly refusals: readonly ConfigProblem[]
  readonly warnings: readonly ConfigProblem[]
}

/**
 * Checks unknown, refused and ineffective keys. Harmless ones share one warning, because most are
 * in every configuration or belong to applications that share their environment with the node.
 *
 * @param isOwn whether Highwater has the key
 */
export function checkOtherKeys(
  properties: ReadonlyMap<string, string>,
  isOwn: (key: string) => boolean,
  variables: Variables,
): OtherKeys {
  const errors: ConfigProblem[] = []
  const refusals: ConfigProblem[] = []
  const warnings: ConfigProblem[] = []
  const withoutEffect: string[] = []
  const unknown: string[] = []
  /** The number of entries that may be lines of a secret, by where they stand. */
  const strays = new Map<string, number>()
  let place = 'at the start'
  for (const [key, text] of properties) {
    if (isOwn(key)) place = `after ${key}`
    if (/^config\.providers(\.|$)/.test(key)) continue
    const name = named(key, variables)
    const reason = isOwn(key) ? refuseProvided(key, text, properties) : refuseForeign(key, text)
    const slip = isOwn(key) ? undefined : slipOf(key, isShared(key, variables))
    if (key === 'zookeeper.connect' && isOfZooKeeper(properties)) {
      refusals.push(problem(key, refuseZooKeeper(name, text)))
    } else if (reason !== null) {
      refusals.push(problem(key, `Cannot set ${name}: ${reason}`))
    } else if (slip !== undefined) {
      const why = `no such key, and ${slip.stake} may hang on it; did you mean ${slip.meant}?`
      errors.push(problem(key, `Cannot set ${name}: ${why}`))
    } else if (PRODUCER_KEYS.includes(key)) {
      warnings.push(
        problem(key, `Ignoring ${name}: it belongs to producers, so set it in each of them`),
      )
    } else if (isOwn(key) ? isWithoutEffect(key) : foreignKey(key) !== undefined) {
      // A template that left a foreign key empty asks for nothing.
      if (isOwn(key) || text.trim() !== '') withoutEffect.push(name)
    } else if (!isOwn(key)) {
      const near = closestKey(key, brokerConfigNames)
      if (isMeantForBackup(key, properties, variables)) {
        const hint = near === undefined ? '' : `; did you mean ${near}?`
        errors.push(problem(key, `Cannot set ${name}: no such key of the backup${hint}`))
      } else if (near !== undefined) {
        warnings.push(problem(key, `Ignoring ${name}: no such key, did you mean ${near}?`))
      } else if (variables.has(key) || looksLikeSetting(key, text)) unknown.push(name)
      else strays.set(place, (strays.get(place) ?? 0) + 1)
    }
  }
  for (const [where, count] of strays) warnings.push(problem('', warnOfStrays(where, count)))
  if (unknown.length > 0) {
    const what = unknown.length === 1 ? 'no such key' : 'no such keys'
    warnings.push(problem(unknown.join(), `Ignoring ${unknown.join(', ')}: ${what}`))
  }
  if (withoutEffect.length > 0) {
    const names = withoutEffect.join(', ')
    warnings.push(problem(withoutEffect.join(), `Without effect in this version: ${names}`))
  }
  return { errors, refusals, warnings }
}

/** In a properties file, each line of a pasted key or password becomes a key, mostly without a value. */
function looksLikeSetting(key: string, text: string): boolean {
  return /^[a-z]+(\.[\w-]+)*$/.test(key) && !/^[\s=]*$/.test(text)
}

function warnOfStrays(where: string, count: number): string {
  const what =
    count === 1
      ? `1 entry ${where} that is no setting`
      : `${count} entries ${where} that are no settings`
  return `Ignoring ${what}. The text is not shown, because it may be a secret. In a value of several lines, each line but the last must end in a backslash`
}

function refuseForeign(key: string, text: string): string | null {
  const foreign = foreignKey(key)
  return foreign?.treatment === 'refuse' && text.trim() !== '' ? foreign.reason : null
}

/**
 * Refuses a placeholder such as `${file:/run/secrets/kafka:rack}` that its provider could not fill
 * in, because the node would use the literal text.
 */
function refuseProvided(
  key: string,
  text: string,
  properties: ReadonlyMap<string, string>,
): string | null {
  // A secured node has already refused these, and other nodes do not read them.
  if (isWithoutEffect(key) || /ssl\.|sasl\.|super\.users|principal\./.test(key)) return null
  const providers = (properties.get('config.providers') ?? '').split(',').map((one) => one.trim())
  const asked = [...text.matchAll(/\$\{([^}:]*):[^}]*\}/g)].find(([, one = '']) => {
    return one !== '' && providers.includes(one)
  })
  if (asked === undefined) return null
  return `found '${asked[0]}', for which the provider has no value. Check config.providers.${asked[1]}.class and what the placeholder names`
}

/** Leaves out the value, because an unknown key may hold a secret. */
function problem(key: string, message: string): ConfigProblem {
  return { key, value: null, message }
}

/** True for the configuration of a broker in ZooKeeper mode (before Apache Kafka 4.0). */
function isOfZooKeeper(properties: ReadonlyMap<string, string>): boolean {
  return properties.get('zookeeper.connect')?.trim() !== '' && !properties.has('process.roles')
}

/** Without this refusal, each such broker would start an empty cluster at its old address. */
function refuseZooKeeper(name: string, value: string): string {
  return (
    `Cannot start with ${name} and without process.roles: found the configuration of a broker whose cluster is kept by ZooKeeper (${withoutSecrets(value)}). ` +
    'Highwater, like Apache Kafka since 4.0, keeps the metadata itself, and would begin a new, empty cluster here. ' +
    'To keep the old cluster, migrate it to KRaft with Apache Kafka 3.9 first. ' +
    'For a new cluster remove zookeeper.connect; one of several nodes also needs process.roles, node.id and controller.quorum.bootstrap.servers'
  )
}

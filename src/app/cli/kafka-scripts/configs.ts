/**
 * Emulates `kafka-configs` for topics, groups, brokers, their loggers and SCRAM users. The output
 * is that of ConfigCommand.
 */
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '#kafka/security/sasl'
import { alterConfigs, configTarget, describeConfigs } from '#client/admin'
import type { ConfigTarget, ConfigValue } from '#client/admin'
import { setPassword } from '#client/security'
import { note } from '../command-kit.ts'
import { oneLine } from '../output.ts'
import { missing, pairOf, unsupported } from './arguments.ts'
import type { Arguments } from './arguments.ts'
import type { Task } from './form.ts'

interface Entity {
  /** In the singular. */
  readonly type: string
  /** Null for the default of all entities of the type. */
  readonly name: string | null
}

function entityOf(args: Arguments): Entity {
  if (args.has('--broker-defaults')) return { type: 'broker', name: null }
  for (const type of ['topic', 'group', 'broker', 'broker-logger', 'user']) {
    const name = args.value(`--${type}`)
    if (name !== undefined) return { type, name }
  }
  const type = args.required('--entity-type').replace(/s$/, '')
  return { type, name: args.has('--entity-default') ? null : args.required('--entity-name') }
}

function targetOf({ type, name }: Entity): ConfigTarget {
  if (type === 'broker') return configTarget(type, name ?? 'default')
  if (type === 'topic' || type === 'group' || type === 'broker-logger')
    return configTarget(type, name ?? missing('--entity-name'))
  return unsupported(`this form for ${type}s`)
}

/** Reads `a=1,b=[2,3]`: square brackets hold a value with commas. */
export function readConfigList(text: string): Array<[key: string, value: string]> {
  return text.split(/,(?![^[]*])/).map((item) => {
    const [key, value] = pairOf('--add-config', item)
    return [key, value.trim().replace(/^\[(.*)]$/s, '$1')]
  })
}

export function alterEntity(args: Arguments): Task {
  const entity = entityOf(args)
  const added = args.values('--add-config').flatMap(readConfigList)
  if (entity.type === 'user' && entity.name !== null) return setPasswords(entity.name, added)
  const target = targetOf(entity)
  const deleted = args.values('--delete-config').flatMap((keys) => keys.split(','))
  const changes = [
    ...added.map(([name, value]) => ({ name, value })),
    ...deleted.map((name) => ({ name: name.trim(), value: null })),
  ]
  if (changes.length === 0) missing('--add-config or --delete-config')
  return async (client) => {
    const warning = await alterConfigs(client, target, changes, false)
    if (warning) note(warning)
    return entity.name === null
      ? ['Completed updating default config for brokers in the cluster.']
      : [`Completed updating config for ${entity.type} ${entity.name}.`]
  }
}

/** @param configs such as `SCRAM-SHA-256` with `iterations=8192,password=secret` */
function setPasswords(user: string, configs: ReadonlyArray<[string, string]>): Task {
  if (configs.length === 0) missing('--add-config')
  const credentials = configs.map(([key, value]) => {
    const mechanism =
      SCRAM_MECHANISMS.find(({ name }) => name === key) ?? unsupported("a user's quota")
    const [, iterations = SCRAM_ITERATIONS_MIN, password = missing('password=')] =
      /^(?:iterations=(\d+),)?password=(.+)$/s.exec(value) ?? []
    return { mechanism, iterations: Number(iterations), password }
  })
  return async (client) => {
    for (const { password, ...credential } of credentials)
      await setPassword(client, user, credential, password)
    return [`Completed updating config for user ${user}.`]
  }
}

export function describeEntity(args: Arguments): Task {
  const entity = entityOf(args)
  const target = targetOf(entity)
  const showsAll = args.has('--all')
  const showsEach = showsAll || target.kind === 'broker-logger'
  const [heading, ownSource] =
    entity.name === null
      ? ['Default configs for brokers in the cluster', 'all brokers']
      : [`${showsAll ? 'All' : 'Dynamic'} configs for ${entity.type} ${entity.name}`, entity.type]
  return async (client) => {
    const all = await describeConfigs(client, target)
    const shown = all.filter(({ source }) => showsEach || source === ownSource)
    return [`${heading} are:`, ...shown.map(configLine)]
  }
}

/** Kafka's tool goes on with the synonyms, which the client does not ask for. */
function configLine({ name, value, isSensitive }: ConfigValue): string {
  return oneLine(`  ${name}=${value} sensitive=${isSensitive}`)
}

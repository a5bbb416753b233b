/**
 * The security flags of `test-cluster`, and how the command that it runs receives the credentials.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { formatJaas } from '#kafka/security/sasl'
import type {
  AclOperation,
  AclRule,
  ClusterOptions,
  SaslMechanism,
  TestCluster,
} from '#app/testing'
import { UsageError } from './failure.ts'

export interface SecurityFlags {
  readonly sasl?: boolean
  readonly saslMechanism?: string
  readonly user?: readonly string[]
  readonly tls?: boolean
  readonly acls?: boolean
  readonly allow?: readonly string[]
}

const RULE = /^([^:]+):([^:]+):(?:cluster|(topic|group|transactional-id):(.+))$/s

/** `startCluster` checks the values. */
export function securityOptions(flags: SecurityFlags): ClusterOptions {
  const { sasl, saslMechanism, user = [], tls, acls, allow = [] } = flags
  return {
    ...((sasl || saslMechanism !== undefined || user.length > 0) && {
      sasl: {
        users: Object.fromEntries(user.map(readUser)),
        ...(saslMechanism !== undefined && {
          mechanism: saslMechanism.toUpperCase() as SaslMechanism,
        }),
      },
    }),
    ...(tls && { tls }),
    ...((acls || allow.length > 0) && { acls: allow.map(readRule) }),
  }
}

function readUser(text: string): [string, string] {
  const [, name, password] = /^([^:]+):(.+)$/s.exec(text) ?? []
  if (name !== undefined && password !== undefined) return [name, password]
  throw new UsageError('Cannot read --user: it must have the form name:password')
}

function readRule(text: string): AclRule {
  const [, user, operations, kind, name] = RULE.exec(text) ?? []
  if (user === undefined || operations === undefined) {
    throw new UsageError(
      `Cannot read --allow ${text}: it must have the form user:operations:resource, such as shop:read,write:topic:orders. A resource is topic:NAME, group:NAME, transactional-id:NAME or cluster`,
    )
  }
  const field = kind === 'transactional-id' ? 'transactionalId' : (kind ?? 'cluster')
  return { user, allow: operations.split(',') as AclOperation[], [field]: name ?? true }
}

/** Writes the settings of the user `admin` into `folder`, and returns the variables for the command. */
export function securityEnvironment(kafka: TestCluster, folder: string): Record<string, string> {
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const { 'ssl.ca.pem': ca, ...common } = kafka.settingsFor('librdkafka')
  const caFile = ca === undefined ? undefined : write('ca.pem', ca)
  const {
    'sasl.mechanism': mechanism,
    'sasl.username': username,
    'sasl.password': password = '',
  } = common
  const protocol = common['security.protocol'].toUpperCase()
  const module = `org.apache.kafka.common.security.${mechanism === 'PLAIN' ? 'plain.Plain' : 'scram.Scram'}LoginModule`
  const java = present({
    'bootstrap.servers': kafka.bootstrap,
    'security.protocol': protocol,
    'ssl.truststore.type': caFile && 'PEM',
    'ssl.truststore.location': caFile,
    'sasl.mechanism': mechanism,
    'sasl.jaas.config':
      username && formatJaas({ module, options: new Map(Object.entries({ username, password })) }),
  })
  const javaFile = write('client.properties', lines(java, escapeForJava))
  return present({
    KAFKA_SECURITY_PROTOCOL: protocol,
    KAFKA_SASL_MECHANISM: mechanism,
    KAFKA_SASL_USERNAME: username,
    KAFKA_SASL_PASSWORD: username && password,
    KAFKA_SSL_CA_LOCATION: caFile,
    KAFKA_CLIENT_PROPERTIES: javaFile,
    HIGHWATER_COMMAND_CONFIG: javaFile,
    KCAT_CONFIG: write(
      'kcat.conf',
      lines(present({ ...common, 'ssl.ca.location': caFile }), String),
    ),
  })
}

function present(values: Record<string, string | undefined>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  )
}

function lines(values: Record<string, string>, escape: (value: string) => string): string {
  return Object.entries(values)
    .map(([key, value]) => `${key}=${escape(value)}\n`)
    .join('')
}

/** java.util.Properties reads Latin-1, and takes a backslash for an escape. */
function escapeForJava(value: string): string {
  return value.replaceAll(
    /\\|[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

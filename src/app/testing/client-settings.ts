/**
 * Builds the settings for connecting to a test cluster, in the format of each client library. Pure.
 */
import { TEST_CLOCK, TEST_CLUSTER } from '#client/options'
import type { WithTestCluster } from '#client/options'
import type { StoreSeams } from '#libraries/replicated-log'
import type { ClientSettings, SaslMechanism, SocketFactory } from './api/security.ts'
import { queueClock } from './real-time.ts'

export interface Login {
  readonly mechanism: SaslMechanism
  readonly username: string
  readonly password: string
}

export interface Access {
  readonly addresses: string[]
  /** The certificate to trust, in PEM; null without TLS. */
  readonly ca: string | null
  readonly login: Login | null
  /** Null if the brokers have ports. */
  readonly socketFactory: SocketFactory | null
  /** The brokers' time. Null on an existing Kafka. */
  readonly now: (() => number) | null
  /** For a replicated log on a cluster without ports. */
  readonly world: WithTestCluster<StoreSeams>[typeof TEST_CLUSTER]
}

export const CLIENT_SETTINGS: {
  readonly [Client in keyof ClientSettings]: (access: Access) => ClientSettings[Client]
} = {
  kafkajs: ({ addresses, ca, login, socketFactory }) => ({
    brokers: addresses,
    ...(ca !== null && { ssl: { ca } }),
    ...(login !== null && {
      sasl: { ...login, mechanism: login.mechanism.toLowerCase() as Lowercase<SaslMechanism> },
    }),
    ...(socketFactory !== null && { socketFactory }),
  }),
  platformatic: ({ addresses, ca, login }) => ({
    bootstrapBrokers: addresses,
    ...(ca !== null && { tls: { ca } }),
    ...(login !== null && { sasl: { ...login } }),
  }),
  librdkafka: ({ addresses, ca, login }) => ({
    'bootstrap.servers': addresses.join(','),
    'security.protocol': `${login === null ? '' : 'sasl_'}${ca === null ? 'plaintext' : 'ssl'}`,
    ...(ca !== null && { 'ssl.ca.pem': ca }),
    ...(login !== null && {
      'sasl.mechanism': login.mechanism,
      'sasl.username': login.username,
      'sasl.password': login.password,
    }),
  }),
  queue: ({ addresses, ca, login, now }) => ({
    brokers: addresses,
    ...(ca !== null && { tls: { ca } }),
    ...(login !== null && { sasl: { ...login } }),
    ...(now !== null && { now }),
    [TEST_CLOCK]: queueClock,
  }),
  log: ({ addresses, ca, login, now, world }) => ({
    ...(now !== null && { [TEST_CLUSTER]: { nowMs: now, ...world } }),
    brokers: addresses,
    ...(ca !== null && { tls: { ca } }),
    ...(login !== null && { sasl: { ...login } }),
    [TEST_CLOCK]: queueClock,
  }),
}

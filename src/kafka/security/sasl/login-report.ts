/** Counts logins by listener and result, and logs failures once a minute for each address. */
import { LogLimiter } from '#foundation/io'
import type { Io, Sample } from '#foundation/io'
import type { Session } from '../session.ts'

const LOG_EVERY_MS = 60_000

/** The ends of the metrics' names, which are those of Apache Kafka's socket server. */
export type LoginResult =
  | `${'successful' | 'failed'}_${'authentication' | 'reauthentication'}_total`
  | 'expired_connections_killed_count'

export class LoginReport {
  readonly #log: LogLimiter
  readonly #counts = new Map<string, number>()

  constructor({ telemetry, clock }: Pick<Io, 'telemetry' | 'clock'>, listeners: readonly string[]) {
    this.#log = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
    const { metrics } = telemetry
    const byListener = (result: LoginResult): Sample[] =>
      listeners.map((listener) => ({
        labels: { listener },
        value: this.#counts.get(`${result} ${listener}`) ?? 0,
      }))
    metrics.register({
      name: 'kafka_server_socketservermetrics_successful_authentication_total',
      help: 'SASL logins that succeeded',
      kind: 'counter',
      labels: ['listener'],
      collect: () => byListener('successful_authentication_total'),
    })
    metrics.register({
      name: 'kafka_server_socketservermetrics_failed_authentication_total',
      help: 'SASL logins that failed, broke the protocol or took too long',
      kind: 'counter',
      labels: ['listener'],
      collect: () => byListener('failed_authentication_total'),
    })
    metrics.register({
      name: 'kafka_server_socketservermetrics_successful_reauthentication_total',
      help: 'SASL sessions that were renewed',
      kind: 'counter',
      labels: ['listener'],
      collect: () => byListener('successful_reauthentication_total'),
    })
    metrics.register({
      name: 'kafka_server_socketservermetrics_failed_reauthentication_total',
      help: 'Renewals of SASL sessions that failed',
      kind: 'counter',
      labels: ['listener'],
      collect: () => byListener('failed_reauthentication_total'),
    })
    metrics.register({
      name: 'kafka_server_socketservermetrics_expired_connections_killed_count',
      help: 'Connections that were closed because their session had expired',
      kind: 'counter',
      labels: ['listener'],
      collect: () => byListener('expired_connections_killed_count'),
    })
  }

  count(result: LoginResult, { listenerName }: Session): void {
    const key = `${result} ${listenerName}`
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1)
  }

  fail(result: LoginResult, session: Session, reason: string): void {
    this.count(result, session)
    const { listenerName: listener, clientHost: host } = session
    const message = `Failed authentication of ${host} on listener ${listener}: ${reason}`
    this.#log.log('warn', 'sasl.refused', message, { listener, host }, host)
  }
}

/** Counts logins by listener and result, and logs failures once a minute for each address. */
import { LogLimiter } from '../../io/index.ts'
import type { Io } from '../../io/index.ts'
import type { Session } from '../../security/index.ts'

const LOG_EVERY_MS = 60_000

/** The names are those of Apache Kafka's socket server metrics. */
const HELP = {
  successful_authentication_total: 'SASL logins that succeeded',
  failed_authentication_total: 'SASL logins that failed, broke the protocol or took too long',
  successful_reauthentication_total: 'SASL sessions that were renewed',
  failed_reauthentication_total: 'Renewals of SASL sessions that failed',
  expired_connections_killed_count:
    'Connections that were closed because their session had expired',
}
export type LoginResult = keyof typeof HELP

export class LoginReport {
  readonly #log: LogLimiter
  readonly #counts = new Map<string, number>()

  constructor({ telemetry, clock }: Pick<Io, 'telemetry' | 'clock'>, listeners: readonly string[]) {
    this.#log = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
    for (const [result, help] of Object.entries(HELP)) {
      telemetry.metrics.register({
        name: `kafka_server_socketservermetrics_${result}`,
        help,
        kind: 'counter',
        collect: () =>
          listeners.map((listener) => ({
            labels: { listener },
            value: this.#counts.get(`${result} ${listener}`) ?? 0,
          })),
      })
    }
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

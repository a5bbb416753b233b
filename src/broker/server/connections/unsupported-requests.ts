/**
 * Logs the requests that a node refuses because their client is too old or too new. Such a client
 * often sees only a closed connection, so this log line is the operator's only way to identify the
 * client.
 */
import { LogLimiter } from '#foundation/io'
import type { Io } from '#foundation/io'
import { WireError } from '#kafka/codec'
import { apis } from '#kafka/protocol'
import { highwaterApis } from '#kafka/protocol/extensions'
import type { Session } from '#kafka/security'

const LOG_INTERVAL_MS = 60_000
/** Client ids are truncated in the log, because they can be 32 KiB long. */
const CLIENT_ID_BYTES_MAX = 256

interface Header {
  readonly apiKey: number
  readonly apiVersion: number
  readonly clientId: string | null
}

/**
 * Thrown for a request with a valid header but an unsupported API key or version. No response
 * exists that its client could decode.
 */
export class UnsupportedRequest extends WireError {
  readonly header: Header

  constructor(header: Header, message: string) {
    super(message)
    this.header = header
  }
}

export class UnsupportedRequestLog {
  readonly #limiter: LogLimiter

  constructor({ telemetry, clock }: Io) {
    this.#limiter = new LogLimiter(telemetry, clock, LOG_INTERVAL_MS)
  }

  /** Writes at most one line a minute for each address and client id. */
  warn(
    { listenerName: listener, clientHost: host }: Session,
    header: Header,
    reason: string,
  ): void {
    const clientId = truncatedClientId(header)
    const { apiKey } = header
    const api = (apis.get(apiKey) ?? highwaterApis.get(apiKey))?.name ?? String(apiKey)
    const message = `Refused the client ${JSON.stringify(clientId)} at ${host}: ${reason}`
    const fields = { clientId, host, listener, api, version: header.apiVersion }
    this.#limiter.log('warn', 'request.unsupported', message, fields, `${host} ${clientId}`)
  }
}

/** Copies the string, because a V8 slice would keep the whole client id in memory. */
function truncatedClientId({ clientId }: Header): string {
  return Buffer.from(clientId ?? '').toString('utf8', 0, CLIENT_ID_BYTES_MAX)
}

/** Logs and counts the authorizer's decisions: denials at level info, grants at level debug. */
import { LogLimiter } from '../../io/index.ts'
import type { Clock, Telemetry } from '../../io/index.ts'
import { formatAcl } from './acl.ts'
import type { Operation, ResourceType } from './acl.ts'
import type { Caller, Verdict } from './authorize.ts'

interface Question {
  readonly caller: Caller
  readonly api: string
  readonly operation: Operation
  readonly type: ResourceType
  readonly name: string
}

const WINDOW_MS = 60_000
/** Per principal and window, so that one client can neither fill the disk nor hide another. */
const DENIALS_LOGGED_MAX = 100
const NAME_LENGTH_MAX = 256

export class Audit {
  readonly #clock: Clock
  readonly #telemetry: Telemetry
  /** Counts the denials that are not logged. */
  readonly #muted: LogLimiter
  readonly #totals = { allowed: 0, denied: 0 }
  /** Denials in the current window, by principal. */
  readonly #denials = new Map<string, number>()
  #windowEndMs = -Infinity

  constructor(clock: Clock, telemetry: Telemetry) {
    this.#clock = clock
    this.#telemetry = telemetry
    this.#muted = new LogLimiter(telemetry, clock, WINDOW_MS)
    telemetry.metrics.register({
      name: 'highwater_authorizations_total',
      help: 'Decisions of the authorizer, except those that only filter a list',
      kind: 'counter',
      labels: ['result'],
      collect: () =>
        Object.entries(this.#totals).map(([result, value]) => ({ labels: { result }, value })),
    })
  }

  record({ caller, api, operation, type, name }: Question, { isAllowed, reason }: Verdict): void {
    const { principal, clientHost: host } = caller
    const result = isAllowed ? 'allowed' : 'denied'
    this.#totals[result] += 1
    const logsGrants = this.#telemetry.levels?.writes('debug', 'authorizer') ?? true
    if (!(isAllowed ? logsGrants : this.#mayLogDenial(principal))) return
    const resource = name.slice(0, NAME_LENGTH_MAX)
    const why = typeof reason === 'string' ? reason : `the ACL ${quoted(formatAcl(reason))} applies`
    const message = `${quoted(principal)} from ${host} is ${result} ${operation} on ${type} ${quoted(resource)} for ${api}: ${why}`
    const fields = { principal, host, operation, resourceType: type, resource, api }
    this.#telemetry.log(isAllowed ? 'debug' : 'info', `authorizer.${result}`, message, fields)
  }

  #mayLogDenial(principal: string): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS
      this.#denials.clear()
    }
    const count = (this.#denials.get(principal) ?? 0) + 1
    this.#denials.set(principal, count)
    if (count > DENIALS_LOGGED_MAX) {
      const message = `Further denials for ${quoted(principal)} in this minute are counted, but not logged`
      this.#muted.log('warn', 'authorizer.muted', message, { principal }, principal)
    }
    return count <= DENIALS_LOGGED_MAX
  }
}

/** Clients choose these names. A line break in one must not look like a new log line. */
function quoted(text: string): string {
  return JSON.stringify(text)
}

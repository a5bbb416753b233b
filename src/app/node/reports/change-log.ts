/**
 * Logs who changes topics, settings, ACLs, users and quotas: one line for each change.
 *
 * The node that the client has asked writes the line. Only that node knows the client behind an
 * automatic creation, and the controller may be Apache Kafka's, or have no port that
 * `highwater cluster events` finds.
 */
import { TokenBucket } from '#foundation/base'
import type { Io, Timer } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { Session } from '#kafka/security'
import type { Authorizer } from '#kafka/security/acls'
import type { ClusterController, ControllerRequest, RequestInfo } from '#broker/controller'
import { changesOf, quoted, shortened, TEXT_LENGTH_MAX } from './changes.ts'
import type { Change } from './changes.ts'

/** Lines for one principal, address and kind of change. So nobody can hide the changes of another. */
const AT_ONCE = 200
const PER_MINUTE = 10
const SUMMARY_DELAY_MS = 10_000
/** So many clients with the principal and the address of a flood still get their first line. */
const CLIENTS_MAX = 20
/** Further senders share one allowance. */
const SENDERS_MAX = 1_000

/** The client id with which a node of Highwater talks to the controller. Apache Kafka's use another. */
const NODE_CLIENT_ID = /^broker-\d+$/

interface Allowance {
  readonly bucket: TokenBucket
  /** The client ids that were seen since the allowance was used up. */
  readonly clients: Set<string>
  suppressed: number
  last: Entry | null
  timer: Timer | null
}

interface Entry {
  readonly change: Change
  /** Null if the node acts for itself. */
  readonly by: RequestInfo | null
  readonly isAutomatic: boolean
}

export class ChangeLog {
  readonly #io: Pick<Io, 'clock' | 'telemetry'>
  readonly #nodeId: number
  readonly #image: () => MetadataImage
  readonly #allowances = new Map<string, Allowance>()

  constructor(io: Pick<Io, 'clock' | 'telemetry'>, nodeId: number, image: () => MetadataImage) {
    this.#io = io
    this.#nodeId = nodeId
    this.#image = image
  }

  /**
   * Waits for the controller's answer, and logs what it has accepted.
   *
   * @param by null if no client has caused the request
   * @param isAutomatic the client has only used the topic, and has not asked to create it
   */
  async watch<Request, Response>(
    what: ControllerRequest<Request, Response>,
    request: Request,
    answer: Promise<Response>,
    { by, isAutomatic = false }: { by: RequestInfo | null; isAutomatic?: boolean },
  ): Promise<Response> {
    const before = this.#image()
    const response = await answer
    for (const change of changesOf(what, request, response, before)) {
      // After a timeout the controller may have made the change, and then nobody else names the client.
      const isInDoubt = change.errorCode === errorCodes.REQUEST_TIMED_OUT && by !== null
      if (change.errorCode === errorCodes.NONE || isInDoubt) this.#add({ change, by, isAutomatic })
    }
    return response
  }

  /**
   * For a controller's listener. It logs the requests of clients that come there directly or through
   * a broker of Apache Kafka. A broker of Highwater logs its own.
   */
  over(controller: ClusterController, authorizer: Authorizer | null): ClusterController {
    const isFromNode = ({ forwardedBy, clientId = '', session }: RequestInfo): boolean => {
      if (forwardedBy !== undefined) return NODE_CLIENT_ID.test(forwardedBy)
      if (!NODE_CLIENT_ID.test(clientId)) return false
      const access = authorizer?.accessOf(session as Session, 'changes')
      return access?.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER') !== false
    }
    return {
      registerBroker: (request) => controller.registerBroker(request),
      brokerHeartbeat: (request) => controller.brokerHeartbeat(request),
      submit: (what, request, by) => {
        const answer = controller.submit(what, request, by)
        if (by === undefined || what.asker !== 'client' || isFromNode(by)) return answer
        return this.watch(what, request, answer, { by })
      },
    }
  }

  /** Tells now what is left out. Call it when the node stops. */
  flush(): void {
    for (const allowance of this.#allowances.values()) this.#summarize(allowance)
  }

  #add(entry: Entry): void {
    const allowance = this.#allowanceOf(entry)
    const { bucket, clients } = allowance
    if (bucket.tokens >= 1) {
      bucket.tokens -= 1
      if (bucket.tokens >= AT_ONCE / 2) clients.clear()
      return this.#write(entry)
    }
    const clientId = shortened(entry.by?.clientId ?? '')
    if (!clients.has(clientId) && clients.size < CLIENTS_MAX) {
      clients.add(clientId)
      return this.#write(entry)
    }
    allowance.suppressed += 1
    allowance.last = entry
    allowance.timer ??= this.#io.clock.after(SUMMARY_DELAY_MS, () => this.#summarize(allowance))
  }

  #allowanceOf({ change, by }: Entry): Allowance {
    const nowMs = this.#io.clock.monotonicMs()
    const refill = ({ bucket }: Allowance): number => {
      bucket.refill(PER_MINUTE / 60, (60 * AT_ONCE) / PER_MINUTE, nowMs)
      return bucket.tokens
    }
    const { principal, clientHost } = by?.session ?? {}
    const { kind, action, errorCode } = change
    let key = `${kind} ${action} ${errorCode} ${clientHost} ${principal}`
    if (!this.#allowances.has(key) && this.#allowances.size >= SENDERS_MAX) {
      for (const [other, it] of this.#allowances) {
        if (it.last === null && refill(it) >= AT_ONCE / 2) this.#allowances.delete(other)
      }
      if (this.#allowances.size >= SENDERS_MAX) key = ''
    }
    const allowance = this.#allowances.get(key) ?? {
      bucket: new TokenBucket(AT_ONCE, nowMs),
      clients: new Set(),
      suppressed: 0,
      last: null,
      timer: null,
    }
    this.#allowances.set(key, allowance)
    refill(allowance)
    return allowance
  }

  #summarize(allowance: Allowance): void {
    const { last, suppressed, timer } = allowance
    timer?.cancel()
    Object.assign(allowance, { suppressed: 0, last: null, timer: null })
    if (last !== null) this.#write(last, suppressed)
  }

  #write({ change, by, isAutomatic }: Entry, suppressed?: number): void {
    const { kind, action, resourceType, resource, text, errorCode } = change
    const isInDoubt = errorCode !== errorCodes.NONE
    const sentences = [
      `${by === null ? `Broker ${this.#nodeId}` : whoIs(by)} ${isInDoubt ? 'may have ' : ''}${text}`,
      ...(isAutomatic && by !== null ? ['That was automatic: the client needed the topic'] : []),
      ...(isInDoubt ? ['No controller answered in time'] : []),
      ...((suppressed ?? 0) > 1 ? [`This line stands for ${suppressed} such changes`] : []),
    ]
    this.#io.telemetry.log('info', `change.${kind}`, sentences.join('. '), {
      action,
      resourceType,
      // Permissions are checked against this name, and a shortened one may have other ACLs.
      resource: resource !== null && resource.length <= TEXT_LENGTH_MAX ? resource : undefined,
      principal: by === null ? undefined : shortened(by.session.principal),
      clientId: by === null ? undefined : shortened(by.clientId ?? ''),
      host: by?.session.clientHost,
      automatic: isAutomatic || undefined,
      unconfirmed: isInDoubt || undefined,
      suppressed,
    })
  }
}

/** `"User:alice" (client "billing" at 10.0.0.7)` */
export function whoIs({ session, clientId = '' }: RequestInfo): string {
  const { principal, clientHost, claimedUser } = session
  const claim =
    claimedUser === undefined
      ? ''
      : `, for ${quoted(claimedUser.principal)} at ${quoted(claimedUser.clientHost)}`
  return `${quoted(principal)} (client ${quoted(clientId)} at ${clientHost}${claim})`
}

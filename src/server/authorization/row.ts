/**
 * A row says which rights one API needs. It stands in front of the API's handler, and does one of
 * three things:
 *
 * - It refuses the whole request or passes it on: {@link allOrNothing}.
 * - It passes on the allowed items, and adds refusals to the response or filters it: {@link row}.
 * - It gives the handler a gate to ask at each use of a topic: {@link gated}. A Fetch needs that,
 *   because its session has topics that the request does not name, and because it waits.
 */
import { ZERO_UUID } from '../../base/index.ts'
import type { AclsImage, MetadataImage } from '../../metadata/index.ts'
import { errorCodes, errorMessage } from '../../protocol/index.ts'
import type { Access, Operation } from '../../security/acls/index.ts'
import type { Message } from '../../wire/index.ts'
import type { TopicGate, TopicGates } from '../handler.ts'

/** What a row knows besides the request. */
export interface Asking {
  readonly access: Access
  readonly apiVersion: number
  readonly image: () => MetadataImage
}

/** Runs the API's handler. */
type Serve<Request, Result> = (request: Request, gates?: TopicGates) => Result

export interface Row {
  readonly key: Message<unknown, never>['key']
  apply(request: unknown, asking: Asking, serve: Serve<unknown, unknown>): unknown
}

export interface Refusal {
  readonly errorCode: number
  readonly errorMessage: string
}

export function refusalOf(errorCode: number): Refusal {
  return { errorCode, errorMessage: errorMessage(errorCode) }
}

/** A row that reads or changes the response. */
export function row<Request, Response>(
  { key }: Message<Request, never>,
  _response: Message<unknown, Response>,
  apply: NoInfer<
    (
      request: Request,
      asking: Asking,
      serve: Serve<Request, Response | Promise<Response>>,
    ) => Response | Promise<Response>
  >,
): Row {
  return { key, apply }
}

/** @param check returns 0, or the error code that `refuse` puts into a response */
export function allOrNothing<Request, Response>(
  request: Message<Request, never>,
  response: Message<unknown, Response>,
  check: NoInfer<(access: Access, request: Request) => number>,
  refuse: NoInfer<(refusal: Refusal, request: Request) => Response>,
): Row {
  return row(request, response, (asked, { access }, serve) => {
    const errorCode = check(access, asked)
    return errorCode === 0 ? serve(asked) : refuse(refusalOf(errorCode), asked)
  })
}

/** For {@link allOrNothing}: the response consists of the error alone. */
export const atTop = (refusal: Refusal): Refusal => refusal

/** A row whose handler passes `context.useGate` to `findPartition`. */
export function gated<Request>(
  { key }: Message<Request, never>,
  gateOf: (asking: Asking, request: Request) => TopicGate,
): Row {
  return {
    key,
    apply: (request: Request, asking, serve) =>
      serve(request, { useGate: gateOf(asking, request) }),
  }
}

/** A row for an API that needs no right. */
export function open({ key }: Message<unknown, never>): Row {
  return { key, apply: (request, _asking, serve) => serve(request) }
}

/** Decides once per topic, not per partition, and again after the ACLs have changed. */
export function topicGate({ access, image }: Asking, operation: Operation): TopicGate {
  const decided = new Map<string, number>()
  let decidedBy: AclsImage | null = null
  return (name) => {
    const { acls } = image()
    if (acls !== decidedBy) decided.clear()
    decidedBy = acls
    const errorCode = decided.get(name) ?? access.check(operation, 'TOPIC', name)
    decided.set(name, errorCode)
    return errorCode
  }
}

/** Splits a request's items into the allowed ones, and the response items for the others. */
export function split<Item, Refused>(
  items: readonly Item[],
  check: (item: Item) => number,
  refuse: (item: Item, refusal: Refusal) => Refused,
): [allowed: Item[], refused: Refused[]] {
  const allowed: Item[] = []
  const refused: Refused[] = []
  for (const item of items) {
    const errorCode = check(item)
    if (errorCode === 0) allowed.push(item)
    else refused.push(refuse(item, refusalOf(errorCode)))
  }
  return [allowed, refused]
}

/** A topic by name or, in newer versions of an API, by id. */
export interface NamedTopic {
  readonly name?: string | null | undefined
  readonly topicId?: string | undefined
}

/** Undefined for an unknown id. */
export function topicName(
  { image }: Asking,
  { name, topicId = ZERO_UUID }: NamedTopic,
): string | undefined {
  return topicId === ZERO_UUID ? (name ?? '') : image().topics.byId(topicId)?.name
}

/** Refuses an unknown id too, because the topic might appear before the handler looks it up. */
export function checkTopic(asking: Asking, operation: Operation, topic: NamedTopic): number {
  const name = topicName(asking, topic)
  return name === undefined
    ? errorCodes.UNKNOWN_TOPIC_ID
    : asking.access.check(operation, 'TOPIC', name)
}

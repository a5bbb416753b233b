/**
 * The kinds of rules with which a handler declares the rights that its API needs. A rule runs in
 * front of the handler, and only on a node with an authorizer.
 *
 * - {@link needs} and {@link onCluster} refuse the whole request or pass it on.
 * - {@link serveAllowed} passes on the allowed items, and adds refusals of the others.
 * - {@link gated} gives the handler a gate to ask at each use of a topic. A Fetch needs that,
 *   because its session has topics that the request does not name, and because it waits.
 * - {@link everybody} needs no right.
 *
 * An API that also hides parts of its response has a rule of its own.
 */
import { ZERO_UUID } from '../base/index.ts'
import type { TopicGate } from '../leading/index.ts'
import type { AclsImage, MetadataImage } from '../metadata/index.ts'
import { errorCodes } from '../protocol/index.ts'
import { ARCHIVER_CLIENT_ID } from '../protocol/own/index.ts'
import type { Access, Operation } from '../security/acls/index.ts'

/** Set by the API's rule. Absent on a node without an authorizer. */
export interface TopicGates {
  /**
   * Authorizes the API's operation on a topic. Call it before revealing whether the topic exists.
   */
  readonly useGate?: TopicGate
  /** Authorizes the automatic creation of a missing topic. */
  readonly createGate?: TopicGate
}

/** What an authorization rule may use besides the request. */
export interface AuthorizationContext {
  readonly access: Access
  readonly apiVersion: number
  readonly clientId: string
  readonly image: () => MetadataImage
}

/** The context of a rule, plus its two possible outcomes: serve the request, or refuse it. */
export interface Guard<Request, Response> extends AuthorizationContext {
  /** Runs the handler. If that may answer with null or in stages, return the result unread. */
  readonly serve: (request: Request, gates?: TopicGates) => Response | Promise<Response>
  /** The API's refusal, with the standard message of the code. */
  readonly refuse: (request: Request, errorCode: number) => Response
}

export type Rights<Request, Response> = (
  request: Request,
  guard: Guard<Request, Response>,
) => Response | Promise<Response>

export function everybody<Request, Response>(
  request: Request,
  { serve }: Guard<Request, Response>,
): Response | Promise<Response> {
  return serve(request)
}

/** @param check returns 0, or the error code with which to refuse the whole request */
export function needs<Request, Response>(
  check: (access: Access, request: NoInfer<Request>) => number,
): Rights<Request, Response> {
  return (request, { access, serve, refuse }) => {
    const errorCode = check(access, request)
    return errorCode === 0 ? serve(request) : refuse(request, errorCode)
  }
}

export function onCluster<Request, Response>(operation: Operation): Rights<Request, Response> {
  return needs((access) => access.check(operation, 'CLUSTER'))
}

/** For a handler that passes `context.useGate` to `findPartition`. */
export function gated<Request, Response>(
  gateOf: (asking: AuthorizationContext, request: NoInfer<Request>) => TopicGate,
): Rights<Request, Response> {
  return (request, guard) => guard.serve(request, { useGate: gateOf(guard, request) })
}

/** Caches the authorizer's decision for each topic, until the ACLs change. */
export function topicGate(
  { access, image }: AuthorizationContext,
  operation: Operation,
): TopicGate {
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

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never

/** The names of a message's fields that are arrays. */
type ListName<Message> = {
  [Name in keyof Message]-?: NonNullable<Message[Name]> extends readonly unknown[] ? Name : never
}[keyof Message]

/**
 * For an API that answers each item of a list on its own. The handler gets only the allowed items,
 * and does not run if there are none. The refusals follow its results.
 *
 * @param items the list in the request
 * @param results the list in the response
 * @param check returns 0, or the error code of the item
 */
export async function serveAllowed<Request, Response, Items extends keyof Request>(
  request: Request,
  { serve, refuse }: Guard<Request, Response>,
  [items, results]: readonly [items: Items, results: NoInfer<ListName<Response>>],
  check: (item: ItemOf<Request[Items]>) => number,
): Promise<Response> {
  const only = (some: readonly unknown[]): Request => ({ ...request, [items]: some })
  const resultsOf = (response: Response) => (response[results] ?? []) as readonly unknown[]
  const [allowed, refused] = split(
    request[items] as readonly ItemOf<Request[Items]>[],
    check,
    (item, errorCode) => resultsOf(refuse(only([item]), errorCode)),
  )
  const response =
    allowed.length === 0 ? refuse(only([]), errorCodes.NONE) : await serve(only(allowed))
  return { ...response, [results]: [...resultsOf(response), ...refused.flat()] }
}

/** Splits a request's items into the allowed ones, and the results for the others. */
export function split<Item, Refused>(
  items: readonly Item[],
  check: (item: Item) => number,
  refuse: (item: Item, errorCode: number) => Refused,
): [allowed: Item[], refused: Refused[]] {
  const allowed: Item[] = []
  const refused: Refused[] = []
  for (const item of items) {
    const errorCode = check(item)
    if (errorCode === 0) allowed.push(item)
    else refused.push(refuse(item, errorCode))
  }
  return [allowed, refused]
}

/**
 * The archiver of a backup needs no ACLs on topics: whoever has CLUSTER_ACTION can read them all as
 * a follower. Under any other client id the topics' ACLs apply, as in Kafka.
 */
export function isArchiver({ clientId, access }: AuthorizationContext): boolean {
  return ARCHIVER_CLIENT_ID.test(clientId) && access.has('CLUSTER_ACTION', 'CLUSTER')
}

export function readGroup(access: Access, { groupId }: { readonly groupId: string }): number {
  return access.check('READ', 'GROUP', groupId)
}

export function writeTransaction(
  access: Access,
  { transactionalId }: { readonly transactionalId: string },
): number {
  return access.check('WRITE', 'TRANSACTIONAL_ID', transactionalId)
}

/** The right on the cluster covers every topic. */
export function createTopic(access: Access, name: string): number {
  return access.has('CREATE', 'CLUSTER') ? 0 : access.check('CREATE', 'TOPIC', name)
}

/** A topic by name or, in newer versions of an API, by id. */
export interface NamedTopic {
  readonly name?: string | null | undefined
  readonly topicId?: string | undefined
}

/** Undefined for an unknown id. */
export function topicName(
  { image }: AuthorizationContext,
  { name, topicId = ZERO_UUID }: NamedTopic,
): string | undefined {
  return topicId === ZERO_UUID ? (name ?? '') : image().topics.byId(topicId)?.name
}

/** Refuses an unknown id too, because the topic might appear before the handler looks it up. */
export function checkTopic(
  asking: AuthorizationContext,
  operation: Operation,
  topic: NamedTopic,
): number {
  const name = topicName(asking, topic)
  return name === undefined
    ? errorCodes.UNKNOWN_TOPIC_ID
    : asking.access.check(operation, 'TOPIC', name)
}

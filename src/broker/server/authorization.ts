/**
 * Building blocks for authorization rules, with which a handler declares the ACLs that its API
 * requires. A rule runs before the handler, and only on a node with an authorizer.
 *
 * - {@link requireAcl} and {@link requireClusterAcl} allow or reject the whole request.
 * - {@link serveAuthorizedItems} passes the authorized items to the handler, and adds errors for
 *   the others.
 * - {@link authorizeEachTopic} gives the handler a callback to invoke whenever it accesses a topic.
 *   A Fetch needs that, because its session includes topics that the request does not name, and
 *   because ACLs can change while it waits.
 * - {@link allowEveryone} requires no ACL.
 *
 * An API that also filters its response implements its own rule.
 */
import { ZERO_UUID } from '#foundation/base'
import type { AclsImage, MetadataImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { Access, Operation } from '#kafka/security/acls'
import type { TopicAuthorizer } from '#broker/partition-leader'

/**
 * Callbacks that return 0 or an error code for a topic name. The API's authorization rule sets
 * them, so they are absent on a node without an authorizer.
 */
export interface TopicAuthorizers {
  /**
   * Authorizes the API's operation on a topic. Call it before the response reveals whether the
   * topic exists.
   */
  readonly authorizeTopic?: TopicAuthorizer
  /** Authorizes the automatic creation of a missing topic. */
  readonly authorizeAutoCreate?: TopicAuthorizer
}

/** What an authorization rule may use besides the request. */
export interface AuthorizationContext {
  readonly access: Access
  readonly apiVersion: number
  readonly clientId: string
  readonly image: () => MetadataImage
}

/** The context of a rule, plus its two possible outcomes: serve the request, or refuse it. */
export interface AuthorizationRuleContext<Request, Response> extends AuthorizationContext {
  /**
   * Runs the handler. If the handler can return null (acks=0) or is pipelined, the rule must return
   * the result as it is, without inspecting it.
   */
  readonly runHandler: (
    request: Request,
    topicAuthorizers?: TopicAuthorizers,
  ) => Response | Promise<Response>
  /** Builds the API's error response, with the default message for the error code. */
  readonly refuse: (request: Request, errorCode: number) => Response
}

export type AuthorizationRule<Request, Response> = (
  request: Request,
  authContext: AuthorizationRuleContext<Request, Response>,
) => Response | Promise<Response>

export function allowEveryone<Request, Response>(
  request: Request,
  { runHandler }: AuthorizationRuleContext<Request, Response>,
): Response | Promise<Response> {
  return runHandler(request)
}

/** @param check returns 0, or the error code with which to refuse the whole request */
export function requireAcl<Request, Response>(
  check: (access: Access, request: NoInfer<Request>) => number,
): AuthorizationRule<Request, Response> {
  return (request, { access, runHandler, refuse }) => {
    const errorCode = check(access, request)
    return errorCode === 0 ? runHandler(request) : refuse(request, errorCode)
  }
}

export function requireClusterAcl<Request, Response>(
  operation: Operation,
): AuthorizationRule<Request, Response> {
  return requireAcl((access) => access.check(operation, 'CLUSTER'))
}

/**
 * A rule for a handler that authorizes each topic itself, by passing `context.authorizeTopic` to
 * `findPartition`.
 */
export function authorizeEachTopic<Request, Response>(
  createAuthorizer: (
    authContext: AuthorizationContext,
    request: NoInfer<Request>,
  ) => TopicAuthorizer,
): AuthorizationRule<Request, Response> {
  return (request, authContext) =>
    authContext.runHandler(request, { authorizeTopic: createAuthorizer(authContext, request) })
}

/**
 * Returns a callback that authorizes `operation` on a topic. It caches the decision for each topic
 * until the ACLs change.
 */
export function topicAuthorizerFor(
  { access, image }: AuthorizationContext,
  operation: Operation,
): TopicAuthorizer {
  const errorCodeByTopic = new Map<string, number>()
  let cachedAcls: AclsImage | null = null
  return (name) => {
    const { acls } = image()
    if (acls !== cachedAcls) errorCodeByTopic.clear()
    cachedAcls = acls
    const errorCode = errorCodeByTopic.get(name) ?? access.check(operation, 'TOPIC', name)
    errorCodeByTopic.set(name, errorCode)
    return errorCode
  }
}

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never

/** The names of a message's fields that are arrays. */
type ArrayFieldName<Message> = {
  [Name in keyof Message]-?: NonNullable<Message[Name]> extends readonly unknown[] ? Name : never
}[keyof Message]

/**
 * For an API with one result per item of an array. The handler gets only the authorized items, and
 * does not run if there are none. The errors for the unauthorized items are appended to its
 * results.
 *
 * @param items the list in the request
 * @param results the list in the response
 * @param check returns 0, or the error code of the item
 */
export async function serveAuthorizedItems<Request, Response, Items extends keyof Request>(
  request: Request,
  { runHandler, refuse }: AuthorizationRuleContext<Request, Response>,
  [items, results]: readonly [items: Items, results: NoInfer<ArrayFieldName<Response>>],
  check: (item: ItemOf<Request[Items]>) => number,
): Promise<Response> {
  const requestWith = (subset: readonly unknown[]): Request => ({ ...request, [items]: subset })
  const resultsOf = (response: Response) => (response[results] ?? []) as readonly unknown[]
  const [allowed, refused] = splitByAuthorization(
    request[items] as readonly ItemOf<Request[Items]>[],
    check,
    (item, errorCode) => resultsOf(refuse(requestWith([item]), errorCode)),
  )
  const response =
    allowed.length === 0
      ? refuse(requestWith([]), errorCodes.NONE)
      : await runHandler(requestWith(allowed))
  return { ...response, [results]: [...resultsOf(response), ...refused.flat()] }
}

/** Splits a request's items into the authorized ones, and error results for the others. */
export function splitByAuthorization<Item, Refused>(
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

const ARCHIVER_CLIENT_ID = /^broker-\d+-backup$/

/**
 * True for the backup archiver, the broker component that copies the logs to the backup storage. It
 * needs no topic ACLs, because a principal with CLUSTER_ACTION can read all topics as a follower
 * anyway. With any other client id the topic ACLs apply, as in Kafka.
 */
export function isBackupArchiver({ clientId, access }: AuthorizationContext): boolean {
  return (
    ARCHIVER_CLIENT_ID.test(clientId) && access.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER')
  )
}

export function authorizeGroupRead(
  access: Access,
  { groupId }: { readonly groupId: string },
): number {
  return access.check('READ', 'GROUP', groupId)
}

export function authorizeTransactionWrite(
  access: Access,
  { transactionalId }: { readonly transactionalId: string },
): number {
  return access.check('WRITE', 'TRANSACTIONAL_ID', transactionalId)
}

/** CREATE on the cluster allows the creation of any topic. */
export function authorizeTopicCreation(access: Access, name: string): number {
  return access.isAuthorizedUnaudited('CREATE', 'CLUSTER')
    ? 0
    : access.check('CREATE', 'TOPIC', name)
}

/** A topic by name or, in newer versions of an API, by id. */
export interface TopicNameOrId {
  readonly name?: string | null | undefined
  readonly topicId?: string | undefined
}

/** Returns the topic's name, or undefined for an unknown topic id. */
export function resolveTopicName(
  { image }: AuthorizationContext,
  { name, topicId = ZERO_UUID }: TopicNameOrId,
): string | undefined {
  return topicId === ZERO_UUID ? (name ?? '') : image().topics.byId(topicId)?.name
}

/**
 * Returns 0 or the error code. An unknown topic id is rejected too, because the topic might be
 * created before the handler looks it up, and would then bypass authorization.
 */
export function authorizeTopicByNameOrId(
  authContext: AuthorizationContext,
  operation: Operation,
  topic: TopicNameOrId,
): number {
  const name = resolveTopicName(authContext, topic)
  return name === undefined
    ? errorCodes.UNKNOWN_TOPIC_ID
    : authContext.access.check(operation, 'TOPIC', name)
}

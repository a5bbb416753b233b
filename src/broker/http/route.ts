/**
 * Types and helpers for declaring an HTTP route in `routes.ts`, and the interfaces through which a
 * route reaches the node and the web console.
 */
import type { Clock, Metrics } from '#foundation/io'
import type {
  ArchiverReport,
  MetricsHistory,
  NodeEvent,
  RefusedWrite,
  SharePartitionReport,
} from '#kafka/http-reports'
import type { MetadataImage } from '#kafka/metadata'
import type { SeenCertificate } from '#kafka/security/risks'
import type { LogManager } from '#storage/log'
import type { Partitions } from '#broker/replication'
import type { AccessRules, HttpCaller } from './access.ts'
import type { Stopwatch } from './stopwatch.ts'
import type { TopicsVersion } from './topics-version.ts'

/** The node behind the routes. */
export interface ServedNode {
  readonly clusterId: string
  readonly nodeId: number
  readonly advertised: ReadonlyArray<{ host: string; port: number }>
  readonly clock: Clock
  readonly metrics: Metrics
  readonly logs: LogManager
  readonly rules: AccessRules
  image(): MetadataImage
  /** The image has all that the leader of the quorum is known to have committed. */
  isMetadataCurrent(): boolean
  /** Null on a controller, and until the broker starts. Then -1 until it has registered. */
  brokerEpoch(): number | null
  /** Null on a controller, and until the broker starts. */
  partitions(): Partitions | null
  /** The partitions that this node leads and has loaded for the share group. */
  sharePartitions(groupId: string): Iterable<SharePartitionReport>
  /** Null unless this node archives the cluster's backup. */
  archiverReport(withEnds: boolean): Promise<ArchiverReport | null>
  certificates(): readonly SeenCertificate[]
  /** For each resource, the part of the last minute in which somebody lacked it. */
  saturation(): ReadonlyArray<{ resource: string; ratio: number }>
  refusedWrites(): readonly RefusedWrite[]
  /** The notable events with a number above `after`. */
  events(after: number): readonly NodeEvent[]
  /** Null while the node serves clients. */
  whyNotReady(): string | null
  /** Null while the node serves as a broker. */
  whyNoBroker(): string | null
  /** Only on a broker that serves, and whose console is not off. */
  history(): Promise<MetricsHistory>
  /** Loads the console at the first call. */
  console(): Promise<WebConsole>
}

/** What a route wants of the console's thread. The thread reads no URL, so it does only what the route has allowed. */
export type ConsoleJob =
  | { readonly kind: 'live'; readonly views: string }
  | { readonly kind: 'files'; readonly query: string }
  | { readonly kind: 'ask' | 'messages' | 'change'; readonly name: string }

/** What the module `console` does for the routes. They have checked the visitor's access before. */
export interface WebConsole {
  /** Null if the console's files are installed. */
  readonly whyNoFiles: string | null
  /** Starts the worker thread, so that the first call need not wait for it. */
  warmUp(): void
  pageFile(name: string, request: Request): Promise<Response>
  /** Lets the worker thread answer, with the visitor's permissions. Logs what it has changed. */
  ask(job: ConsoleJob, request: Request, visitor: HttpCaller | null): Promise<Response>
  /** Ends the live streams and the worker thread. */
  close(): Promise<void>
}

/** A condition for calling a route. `guard.ts` checks the first three, and `router.ts` the others. */
export type Who =
  /** Needs no login, on any port. */
  | 'anybody'
  /** Whoever reaches the port. Where the port asks for a login, a user with DESCRIBE on the cluster. */
  | 'reader'
  /** A reader who is not anonymous. */
  | 'login'
  /** A reader with DESCRIBE on the topic in the path. */
  | 'topic'
  /** A reader whose permissions the brokers check, because the console asks them as that user. */
  | 'client'
  /** A reader to whom the console may show messages. */
  | 'messages'
  /** A reader who may change things through the console. */
  | 'changes'
  /** Like `changes`, with ALTER on the cluster. For what bypasses the broker's handlers. */
  | 'alter'

export interface Call<Query extends string> {
  readonly node: ServedNode
  readonly request: Request
  readonly visitor: HttpCaller | null
  /** The value of `:name` in the route's path. */
  readonly param: (name: string) => string
  /** All values of a query parameter; null if it has none. */
  readonly query: (name: Query) => readonly string[] | null
  /** These last from call to call. */
  readonly inSync: { whyNot(node: ServedNode): string | null }
  readonly stopwatch: Stopwatch
  readonly topicsVersion: TopicsVersion
}

interface RouteSpec<Query extends string> {
  /** The caller must meet all of these. */
  readonly who: readonly [Who, ...Who[]]
  /** With an authorizer, a part of the answer needs a login on loopback too. */
  readonly usesLogin?: boolean
  /** Describes the answer in docs/reference/http.md, which also shows the interfaces that it names. */
  readonly doc: string
  /** The meaning of each query parameter. */
  readonly query?: Readonly<Record<Query, string>>
  /** Returns a Response, or a value that is sent as JSON, or a promise of either. */
  answer(call: Call<NoInfer<Query>>): unknown
}

export interface Route extends RouteSpec<string> {
  readonly method: 'GET' | 'POST'
  /** In Hono's syntax: `:name`, or `:name{pattern}`. */
  readonly path: string
}

export function get<Query extends string = never>(path: string, spec: RouteSpec<Query>): Route {
  return { method: 'GET', path, ...(spec as RouteSpec<string>) }
}

export function post<Query extends string = never>(path: string, spec: RouteSpec<Query>): Route {
  return { ...get(path, spec), method: 'POST' }
}

export function errorResponse(status: number, error: string, headers = {}): Response {
  return Response.json({ error }, { status, headers })
}

/** Throws unless the node serves as a broker. The console's routes answer that with 503. */
export function asBroker(node: ServedNode): ServedNode {
  const reason = node.whyNoBroker()
  if (reason !== null) throw new Error(`Cannot show the cluster: ${reason}`)
  return node
}

/**
 * The type that describes one Kafka API with its request and response, and the helpers with which
 * each file in `messages/` declares one.
 */
import { assert, present } from '#foundation/base'
import type { Message } from '#kafka/codec'

/** The kind of listener that serves an API. */
export type Listener = 'broker' | 'controller'

/** First and last version, both inclusive. */
export type VersionRange = readonly [first: number, last: number]

/** `Request` is a decoded request, and `Response` the draft of a response. */
export interface Api<Request = unknown, Response = unknown> {
  readonly key: number
  /** Kafka's name, e.g. `CreateTopics`. */
  readonly name: string
  readonly request: Message<Request, Request>
  readonly response: Message<Response, Response>
  /** The versions that the server accepts. */
  readonly versions: VersionRange
  /** The versions that ApiVersions reports. */
  readonly advertised: VersionRange
  /** Where Apache Kafka serves the API. */
  readonly listeners: readonly Listener[]
  /**
   * The response that answers the whole request with one error, valid in every version (Kafka's
   * `getErrorResponse`). The code stands at the top, in each item of the request, or in both. To
   * refuse only some items, pass a request with only those.
   */
  refuse(request: Request, errorCode: number, errorMessage?: string | null): Response
}

interface ApiSpec<Request, Response> {
  /** Default: brokers only. */
  readonly listeners?: readonly Listener[]
  /** Default: the versions of the request. */
  readonly versions?: VersionRange
  /** Default: `versions`. */
  readonly advertised?: VersionRange
  readonly refuse: (request: Request, errorCode: number, errorMessage: string | null) => Response
}

// A client needs only an API's messages, so its bundle may leave the call out.
/* @__NO_SIDE_EFFECTS__ */
export function defineApi<Request, Response>(
  request: Message<Request, never>,
  response: Message<unknown, Response>,
  spec: NoInfer<ApiSpec<Request, Response>>,
): Api<Request, Response> {
  const { listeners = ['broker'], versions = request.versions, advertised = versions } = spec
  const key = present(request.key, `${request.name} has no API key`)
  assert(response.key === key, `${response.name} does not answer ${request.name}`)
  return {
    key,
    name: request.name.replace(/Request$/, ''),
    request,
    // The cast holds because a decoded message is also a valid draft.
    response: response as Message<Response, Response>,
    versions,
    advertised,
    listeners,
    refuse: (refused, errorCode, errorMessage = null) =>
      spec.refuse(refused, errorCode, errorMessage),
  }
}

/** For `refuse`: repeats the topics of a request, with a result in place of each partition. */
export function mapPartitions<Topic extends { readonly partitions: readonly unknown[] }, Result>(
  topics: readonly Topic[],
  resultOf: (partition: Topic['partitions'][number]) => Result,
): Array<Omit<Topic, 'partitions'> & { partitions: Result[] }> {
  return topics.map((topic) => ({ ...topic, partitions: topic.partitions.map(resultOf) }))
}

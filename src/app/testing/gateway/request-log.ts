/** Records the requests that clients have sent, for `requests()`. */
import type { Uuid } from '#foundation/base'
import { apis } from '#kafka/protocol'
import type { ClientRequest, RequestFilter } from '../api/observing.ts'
import { checkFields, integer, text } from '../arguments.ts'
import type { Rule } from '../arguments.ts'
import type { Subject } from '../backend.ts'

const REQUESTS_MAX = 10_000
/** The fields in which Kafka's requests name topics and groups. */
const TOPIC_FIELDS = new Set([
  'topics',
  'topicData',
  'topicNames',
  'v3AndBelowTopics',
  'subscribedTopicNames',
])
const GROUP_FIELDS = new Set(['groupId', 'groupIds', 'groups', 'groupsNames'])
/** FindCoordinator names groups in these if its `keyType` is 0. */
const KEY_FIELDS = new Set(['key', 'coordinatorKeys'])

export const apiName: Rule = {
  wanted: "the name of a Kafka API, such as 'Produce' or 'OffsetCommit'",
  test: (value) => [...apis.values()].some(({ name }) => name === value),
}
export const FILTER_RULES = { clientId: text, broker: integer(1), topic: text, group: text }

export type TopicNames = (id: Uuid) => string | undefined

export interface LoggedRequest extends ClientRequest {
  errors: readonly string[] | null
}

export class RequestLog {
  readonly #topicName: TopicNames
  #requests: LoggedRequest[] = []

  constructor(topicName: TopicNames) {
    this.#topicName = topicName
  }

  add(facts: Omit<ClientRequest, 'topics' | 'groups' | 'errors'>): LoggedRequest {
    const topics = new Set<string>()
    const groups = new Set<string>()
    forEachField(facts.body, (field, value) => {
      const name =
        TOPIC_FIELDS.has(field) && typeof value === 'object' && value ? this.nameOf(value) : value
      if (typeof name !== 'string' || name === '') return
      if (TOPIC_FIELDS.has(field)) topics.add(name)
      if (GROUP_FIELDS.has(field) || (KEY_FIELDS.has(field) && facts.body['keyType'] === 0))
        groups.add(name)
    })
    const appendedTo = facts.api === 'AppendAtEnd' ? this.nameOf(facts.body) : undefined
    if (appendedTo !== undefined) topics.add(appendedTo)
    const request = { ...facts, topics: [...topics], groups: [...groups], errors: null }
    if (this.#requests.push(request) > REQUESTS_MAX) this.#requests.shift()
    return request
  }

  /** The name of a topic entry in a message. Newer versions have only its id. */
  nameOf({
    name,
    topic,
    topicId,
  }: {
    name?: string
    topic?: string
    topicId?: Uuid
  }): string | undefined {
    return name || topic || (topicId && this.#topicName(topicId))
  }

  list(filter: RequestFilter): ClientRequest[] {
    checkFields('the filter of requests', filter, { api: apiName, ...FILTER_RULES })
    return this.#requests.filter((request) => matches(filter, request)).map((it) => ({ ...it }))
  }

  clear(): void {
    this.#requests = []
  }

  /** What clients did with a topic or group, and which others they named: a typo shows there. */
  summary({ kind, name }: Subject): string[] {
    if (this.#requests.length === 0) return ['No client has sent a request to this cluster.']
    const about = this.#requests.filter((request) => matches({ [kind]: name }, request))
    const lines = [...Map.groupBy(about, ({ clientId }) => clientId)].map(([clientId, sent]) => {
      const kinds = sent.map(({ api, errors }) => {
        const outcome = errors?.join(', ') ?? 'no response'
        return outcome === '' ? api : `${api} (${outcome})`
      })
      return `Client '${clientId}' sent for this ${kind}: ${tally(kinds)}.`
    })
    if (lines.length === 0) lines.push(`No client has asked for this ${kind}.`)
    const others = this.#requests
      .flatMap((request) => request[`${kind}s`])
      .filter((it) => it !== name)
    if (others.length > 0)
      lines.push(`Requests for other ${kind}s: ${tally(others.map((it) => `'${it}'`))}.`)
    return lines
  }
}

export function matches(
  { api, clientId, broker, topic, group }: RequestFilter,
  request: ClientRequest,
): boolean {
  return (
    (api === undefined || api === request.api) &&
    (clientId === undefined || clientId === request.clientId) &&
    (broker === undefined || broker === request.broker) &&
    (topic === undefined || request.topics.includes(topic)) &&
    (group === undefined || request.groups.includes(group))
  )
}

/** Visits all fields of a decoded message, at any depth. An array counts as one field per element. */
export function forEachField(
  message: unknown,
  visit: (name: string, value: unknown) => void,
): void {
  if (typeof message !== 'object' || message === null || Buffer.isBuffer(message)) return
  for (const [name, field] of Object.entries(message)) {
    for (const value of Array.isArray(field) ? field : [field]) {
      visit(name, value)
      forEachField(value, visit)
    }
  }
}

/** `2 x Fetch, 1 x Produce` */
function tally(texts: readonly string[]): string {
  return [...Map.groupBy(texts, String)].map(([text, all]) => `${all.length} x ${text}`).join(', ')
}

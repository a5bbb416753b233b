/**
 * Creates internal topics, auto-creates topics for clients, and reports the reason if the
 * controller refuses.
 */
import { LogLimiter } from '#foundation/io'
import type { Io } from '#foundation/io'
import { INTERNAL_TOPICS } from '#kafka/metadata'
import type { BrokerSettings } from '#kafka/metadata'
import { CreateTopicsRequest, errorCodes, errorMessage } from '#kafka/protocol'
import { ANONYMOUS } from '#kafka/security'
import { hasAuthorizer } from '#kafka/security/acls'
import { controllerRequests, ensureTopicRequest } from '#broker/controller'
import type { ClusterController, RequestInfo, TopicCreator } from '#broker/controller'
import { whoIs } from '../reports/change-log.ts'
import type { ChangeLog } from '../reports/change-log.ts'
import { quoted } from '../reports/changes.ts'
import type { NewTopicDefaults } from './new-topic-defaults.ts'

export interface TopicCreatorOptions {
  readonly io: Pick<Io, 'clock' | 'telemetry'>
  readonly local: ClusterController & { readonly isActive: boolean }
  /** Reaches the active controller, and logs nothing. */
  readonly remote: ClusterController
  readonly changes: ChangeLog
  readonly defaults: NewTopicDefaults
  settings(): BrokerSettings
}

type Request = ReturnType<typeof ensureTopicRequest>

const { createTopics } = controllerRequests
const LOG_EVERY_MS = 60_000

export function topicCreator(options: TopicCreatorOptions): TopicCreator['ensureTopic'] {
  const { io, changes, defaults } = options
  const limiter = new LogLimiter(io.telemetry, io.clock, LOG_EVERY_MS)
  return async (name, { configs, causedBy: by = null, mayRefuseConfigs = false } = {}) => {
    const internal = INTERNAL_TOPICS.find((topic) => topic.name === name)
    const replicationKey = internal?.replicationKey ?? 'default.replication.factor'
    const request = ensureTopicRequest(name, await defaults.whenSettled(replicationKey), configs)
    const answer = submit(options, request, by)
    const { topics } = await changes.watch(createTopics, request, answer, { by, isAutomatic: true })
    const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR, errorMessage: told } = topics[0] ?? {}
    if (errorCode === errorCodes.NONE || errorCode === errorCodes.TOPIC_ALREADY_EXISTS) return 0
    // The code goes into a Metadata response, where clients retry this one.
    if (errorCode === errorCodes.REQUEST_TIMED_OUT) return errorCodes.LEADER_NOT_AVAILABLE
    if (errorCode === errorCodes.INVALID_CONFIG && mayRefuseConfigs) return errorCode
    // A client's bad name is its own problem, and its answer says so.
    if (errorCode === errorCodes.INVALID_TOPIC_EXCEPTION && by !== null && !internal)
      return errorCode
    const setting = errorCode === errorCodes.INVALID_REPLICATION_FACTOR ? replicationKey : undefined
    const sentences = [
      `Cannot create topic ${quoted(name)}${by === null ? '' : ` for ${whoIs(by)}`}${internal ? `, so ${internal.feature} cannot work` : ''}`,
      (told ?? errorMessage(errorCode)).replace(/\.$/, ''),
      ...adviceOn(errorCode, setting, request),
    ]
    const fields = { resourceType: 'topic', resource: name, setting }
    limiter.log('warn', 'topic.not_created', sentences.join('. '), fields, internal?.name)
    return errorCode
  }
}

async function submit(options: TopicCreatorOptions, request: Request, by: RequestInfo | null) {
  const { local, remote } = options
  const apiVersion = CreateTopicsRequest.versions[1]
  if (local.isActive) {
    const response = await local.submit(
      createTopics,
      request,
      by === null ? undefined : { apiVersion, session: by.session },
    )
    if (response.topics[0]?.errorCode !== errorCodes.NOT_CONTROLLER) return response
  }
  const settings = options.settings()
  // An Envelope would name an anonymous client. Without one, the node's own principal counts.
  const asker = hasAuthorizer(settings) ? 'broker' : 'client'
  // This client id exempts the request from the mutation quota.
  const clientId = `broker-${settings.get('node.id')}`
  const info = { apiVersion, clientId, session: { principal: ANONYMOUS } }
  const response = await remote.submit({ ...createTopics, asker }, request, info)
  return response.topics[0]?.errorCode === errorCodes.NOT_CONTROLLER
    ? createTopics.refuse(request, errorCodes.REQUEST_TIMED_OUT, null)
    : response
}

function adviceOn(errorCode: number, setting: string | undefined, { topics }: Request): string[] {
  if (setting !== undefined) {
    // With -1 the controller takes its own default, which this node does not know.
    const factor = topics[0]?.replicationFactor ?? -1
    const found = factor < 0 ? `the controller's ${setting}` : `${setting}=${factor}`
    return [`Start more brokers, or lower ${found}`]
  }
  const isDenied =
    errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED ||
    errorCode === errorCodes.CLUSTER_AUTHORIZATION_FAILED
  return isDenied ? ["Add this broker's principal to super.users on the controllers"] : []
}

/** Rows of the APIs that list, create and delete topics. */
import { topicNameProblem } from '../../controller/index.ts'
import * as m from '../../protocol/index.ts'
import type { Access } from '../../security/acls/index.ts'
import type { Draft } from '../../wire/index.ts'
import { operationsOn, withClusterOperations } from '../authorized-operations.ts'
import type { TopicGate } from '../handler.ts'
import { refusalOf, row, split, topicGate, topicName } from './row.ts'
import type { Asking, NamedTopic, Row } from './row.ts'

type Created = Draft<typeof m.CreateTopicsResponse>['topics'][number]

const { errorCodes } = m
const REFUSED = errorCodes.TOPIC_AUTHORIZATION_FAILED

export const topicRows: readonly Row[] = [
  row(m.MetadataRequest, m.MetadataResponse, async (request, asking, serve) => {
    const { access } = asking
    const useGate = describeGate(asking, request.topics ?? [])
    const response = await serve(request, {
      useGate,
      createGate: (name) => checkCreate(access, name),
    })
    const topics = response.topics.map((topic) => withOperations(access, topic))
    return withClusterOperations(access, { ...response, topics })
  }),

  row(
    m.DescribeTopicPartitionsRequest,
    m.DescribeTopicPartitionsResponse,
    async (request, asking, serve) => {
      const response = await serve(request, { useGate: describeGate(asking, request.topics) })
      return {
        ...response,
        topics: response.topics.map((topic) => withOperations(asking.access, topic)),
      }
    },
  ),

  row(m.CreateTopicsRequest, m.CreateTopicsResponse, async (request, { access }, serve) => {
    const [topics, refused] = split(
      request.topics,
      ({ name }) => checkCreate(access, name),
      ({ name }, refusal) => ({ name, ...refusal }),
    )
    if (topics.length === 0) return { topics: refused }
    const response = await serve({ ...request, topics })
    return {
      ...response,
      topics: [...response.topics.map((it) => visiblePart(access, it)), ...refused],
    }
  }),

  row(m.DeleteTopicsRequest, m.DeleteTopicsResponse, async (request, asking, serve) => {
    const { access } = asking
    if (access.has('DELETE', 'CLUSTER')) return serve(request)
    const [topicNames, refusedNames] = split(
      request.topicNames,
      (name) => checkDelete(asking, { name }),
      (name, refusal) => ({ name, ...refusal }),
    )
    const [topics, refusedTopics] = split(
      request.topics,
      (topic) => checkDelete(asking, topic),
      (topic, refusal) => {
        const name = topicName(asking, topic)
        const isVisible = name !== undefined && access.has('DESCRIBE', 'TOPIC', name)
        return { ...topic, name: isVisible ? name : topic.name, ...refusal }
      },
    )
    const refused = [...refusedNames, ...refusedTopics]
    if (topics.length + topicNames.length === 0) return { responses: refused }
    const response = await serve({ ...request, topicNames, topics })
    return { ...response, responses: [...response.responses, ...refused] }
  }),

  row(m.CreatePartitionsRequest, m.CreatePartitionsResponse, async (request, { access }, serve) => {
    const [topics, refused] = split(
      request.topics,
      ({ name }) => access.check('ALTER', 'TOPIC', name),
      ({ name }, refusal) => ({ name, ...refusal }),
    )
    if (topics.length === 0) return { results: refused }
    const response = await serve({ ...request, topics })
    return { ...response, results: [...response.results, ...refused] }
  }),
]

/** A request that names no topics asks for all. Filtering that list is not audited. */
function describeGate(asking: Asking, named: readonly unknown[]): TopicGate {
  if (named.length > 0) return topicGate(asking, 'DESCRIBE')
  return (name) => (asking.access.has('DESCRIBE', 'TOPIC', name) ? 0 : REFUSED)
}

function withOperations<
  T extends NamedTopic & { errorCode: number; topicAuthorizedOperations?: number | undefined },
>(access: Access, topic: T): T {
  if (topic.topicAuthorizedOperations === undefined) return topic
  const { name, errorCode } = topic
  const isVisible = typeof name === 'string' && errorCode !== REFUSED
  return {
    ...topic,
    topicAuthorizedOperations: isVisible ? operationsOn(access, 'TOPIC', name) : undefined,
  }
}

function checkCreate(access: Access, name: string): number {
  return access.has('CREATE', 'CLUSTER') ? 0 : access.check('CREATE', 'TOPIC', name)
}

/** Removes what the caller may not know from the result of a creation. */
function visiblePart(access: Access, created: Created): Created {
  const { name, topicId, errorCode } = created
  if (errorCode === errorCodes.TOPIC_ALREADY_EXISTS) {
    const mayKnow = access.has('CREATE', 'TOPIC', name) || access.may('DESCRIBE', 'TOPIC', name)
    return mayKnow ? created : { name, ...refusalOf(REFUSED) }
  }
  // A valid name that is refused collides with another topic, which the message names.
  if (errorCode === errorCodes.INVALID_TOPIC_EXCEPTION && topicNameProblem(name) === null) {
    return { name, errorCode, errorMessage: `Topic names must differ in more than '.' and '_'` }
  }
  if (errorCode !== 0 || access.has('DESCRIBE_CONFIGS', 'TOPIC', name)) return created
  return { name, topicId, errorCode, errorMessage: null, topicConfigErrorCode: REFUSED }
}

/** Only a caller who may describe a name learns that no such topic exists. */
function checkDelete(asking: Asking, topic: NamedTopic): number {
  const { access, image } = asking
  const name = topicName(asking, topic)
  if (name === undefined) return errorCodes.UNKNOWN_TOPIC_ID
  const errorCode = access.check('DELETE', 'TOPIC', name) || access.check('DESCRIBE', 'TOPIC', name)
  if (errorCode === 0 || !access.has('DESCRIBE', 'TOPIC', name)) return errorCode
  return image().topics.byName(name) === undefined
    ? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    : errorCode
}

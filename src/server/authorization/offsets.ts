/** Rows of the APIs for committed offsets. Each needs a right on the group and one on each topic. */
import * as m from '../../protocol/index.ts'
import { readGroup } from './groups.ts'
import { checkTopic, row, split, topicName } from './row.ts'
import type { Asking, NamedTopic, Row } from './row.ts'
import { writeTransaction } from './transactions.ts'

interface Partitioned extends NamedTopic {
  readonly partitions: readonly { readonly partitionIndex: number }[]
}

/** From this version on, OffsetFetch asks for many groups. */
const MANY_GROUPS_SINCE = 8
/** Before this version, an OffsetFetch response has error codes only in its partitions. */
const TOP_ERROR_SINCE = 2

export const offsetRows: readonly Row[] = [
  row(m.OffsetCommitRequest, m.OffsetCommitResponse, async (request, asking, serve) => {
    const [topics, refused] = splitTopics(asking, request.topics, readGroup(asking.access, request))
    if (topics.length === 0) return { topics: refused }
    return { topics: [...(await serve({ ...request, topics })).topics, ...refused] }
  }),

  row(m.TxnOffsetCommitRequest, m.TxnOffsetCommitResponse, async (request, asking, serve) => {
    const errorCode = writeTransaction(asking.access, request) || readGroup(asking.access, request)
    const [topics, refused] = splitTopics(asking, request.topics, errorCode)
    if (topics.length === 0) return { topics: refused }
    return { topics: [...(await serve({ ...request, topics })).topics, ...refused] }
  }),

  row(m.OffsetDeleteRequest, m.OffsetDeleteResponse, async (request, asking, serve) => {
    const errorCode = asking.access.check('DELETE', 'GROUP', request.groupId)
    if (errorCode !== 0) return { errorCode, topics: [] }
    const [topics, refused] = splitTopics(asking, request.topics, 0)
    const response = await serve({ ...request, topics })
    if (response.errorCode !== 0) return response
    return { ...response, topics: [...response.topics, ...refused] }
  }),

  row(m.OffsetFetchRequest, m.OffsetFetchResponse, async (request, asking, serve) => {
    const check = ({ groupId }: { groupId: string }): number =>
      asking.access.check('DESCRIBE', 'GROUP', groupId)
    if (asking.apiVersion >= MANY_GROUPS_SINCE) {
      const [groups, refused] = split(request.groups, check, ({ groupId }, refusal) => ({
        groupId,
        topics: [],
        ...refusal,
      }))
      const namesTopics = new Map(groups.map(({ groupId, topics }) => [groupId, topics !== null]))
      const { groups: fetched = [] } = await serve({ ...request, groups })
      const visible = fetched.map((group) => ({
        ...group,
        topics: visibleOffsets(asking, group.topics, namesTopics.get(group.groupId) === true),
      }))
      return { groups: [...visible, ...refused] }
    }
    const errorCode = check(request)
    if (errorCode === 0) {
      const response = await serve(request)
      return {
        ...response,
        topics: visibleOffsets(asking, response.topics ?? [], request.topics !== null),
      }
    }
    if (asking.apiVersion >= TOP_ERROR_SINCE) return { errorCode }
    const topics = request.topics?.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((index) => noOffset(index, errorCode)),
    }))
    return { topics }
  }),
]

/** Splits by READ on each topic. An `errorOfAll` other than 0 refuses every topic. */
function splitTopics<Topic extends Partitioned>(
  asking: Asking,
  topics: readonly Topic[],
  errorOfAll: number,
) {
  return split(
    topics,
    (topic) => errorOfAll || checkTopic(asking, 'READ', topic),
    ({ partitions, ...topic }, { errorCode }) => ({
      ...topic,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    }),
  )
}

/** Refuses the hidden topics if the caller named them, and otherwise leaves them out. */
function visibleOffsets<Topic extends Partitioned>(
  asking: Asking,
  topics: readonly Topic[],
  areNamed: boolean,
): Topic[] {
  if (!areNamed) {
    return topics.filter((topic) => {
      const name = topicName(asking, topic)
      return name !== undefined && asking.access.has('DESCRIBE', 'TOPIC', name)
    })
  }
  return topics.map((topic) => {
    const errorCode = checkTopic(asking, 'DESCRIBE', topic)
    if (errorCode === 0) return topic
    const partitions = topic.partitions.map((it) => noOffset(it.partitionIndex, errorCode))
    return { ...topic, partitions }
  })
}

function noOffset(partitionIndex: number, errorCode: number) {
  return { partitionIndex, committedOffset: -1, metadata: '', errorCode }
}

/** Lists, describes and deletes replicated logs. All calls reject with LogError, or the client's errors. */
import { slices } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import {
  checkTopicPermissions,
  deleteTopics,
  listOwners,
  ownerOfTopic,
  ownerText,
  topicSizes,
} from '#client/admin'
import type { Owner } from '#client/admin'
import { DISPUTE } from '#libraries/state-machine'
import type { ChangesQuery, LogDescription, LogSummary } from '#libraries/state-machine/description'
import { describeState } from '../storage/header.ts'
import { inspectLog } from './inspected-log.ts'
import type { InspectedLog } from './inspected-log.ts'

export const LOGS_AT_ONCE = 10

/** `ok` does not say that a program has the log open: the cluster cannot know that. */
type LogState = 'ok' | 'stopped' | 'diverged' | 'moved' | 'incomplete' | 'unknown'

interface NamedState {
  readonly log: string
  readonly state: LogState
  /** Explains each state but `ok` and `stopped`. */
  readonly problem: string | null
}

export type LogStatus = NamedState & (LogSummary | typeof UNREAD)

const UNREAD = {
  start: null,
  end: null,
  stop: null,
  readers: null,
  snapshotFailure: null,
  growth: null,
} as const

/** Sorted by name, without the logs inside job queues. */
export async function listLogs(client: ClusterClient): Promise<Owner[]> {
  return (await listOwners(client)).filter(({ kind }) => kind === 'log')
}

export async function findLog(client: ClusterClient, name: string): Promise<Owner> {
  const found = await ownerOfTopic(client, `${name}.meta`)
  if (found?.kind === 'log' && found.name === name) return found
  const other = await ownerOfTopic(client, name)
  const hint =
    other === null
      ? "'highwater log list' shows those that you may see"
      : `That topic belongs to ${ownerText(other)}`
  throw new LogError('NOT_FOUND', `Cannot find the replicated log '${name}'. ${hint}`)
}

/** A log that cannot be read has the state `unknown`. */
export async function statusesOf(
  client: ClusterClient,
  logs: readonly Owner[],
): Promise<LogStatus[]> {
  const statusOf = async ({ name, isWhole }: Owner): Promise<LogStatus> => {
    if (!isWhole) return { log: name, state: 'incomplete', problem: incomplete(name), ...UNREAD }
    try {
      return await inspectLog(client, name, (log) => ({ ...stateOf(name, log), ...log.summary }))
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return { log: name, state: 'unknown', problem: error.message, ...UNREAD }
    }
  }
  const statuses: LogStatus[] = []
  for (const some of slices(logs, LOGS_AT_ONCE))
    statuses.push(...(await Promise.all(some.map(statusOf))))
  return statuses
}

/** The bytes of one replica of each log, in their order. Null without DESCRIBE on the cluster. */
export async function sizesOf(
  client: ClusterClient,
  logs: readonly Owner[],
): Promise<Array<number | null>> {
  const { topics } = await client.metadata(
    logs.flatMap((it) => it.topics.map(({ topic }) => topic)),
  )
  const sizes = await topicSizes(client, topics, () => {})
  return logs.map((log) => {
    const parts = log.topics.map(({ topic }) => sizes.get(topic)?.sizeBytes ?? null)
    return parts.every((it) => it !== null) ? parts.reduce((sum, it) => sum + it, 0) : null
  })
}

export async function describeLog(
  client: ClusterClient,
  owner: Owner,
  query: ChangesQuery,
): Promise<NamedState & LogDescription> {
  const { name, isWhole } = owner
  if (!isWhole) throw new LogError('UNSUITABLE', incomplete(name))
  const [sizeBytes = null] = await sizesOf(client, [owner])
  return inspectLog(client, name, async (log) => ({
    ...stateOf(name, log),
    sizeBytes,
    ...(await log.describe(query)),
  }))
}

/**
 * Deletes `NAME.meta` last, so that what an interruption leaves is still known as a log, and does not open.
 *
 * @param confirm runs after the checks. If it resolves with false, so does this call, and nothing is deleted
 */
export async function deleteLog(
  client: ClusterClient,
  { name, isProven }: Owner,
  confirm: () => Promise<boolean>,
): Promise<boolean> {
  if (!isProven) {
    const message = `Cannot delete '${name}': only its name says that it is a log. It takes READ or DESCRIBE_CONFIGS on '${name}.meta' to be sure`
    throw new LogError('NOT_ALLOWED', message)
  }
  const names = [name, `${name}.meta`]
  const { topics } = await client.metadata(names)
  const existing = names
    .flatMap((wanted) => topics.filter((it) => it.name === wanted))
    .filter(({ errorCode }) => errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
  for (const topic of existing) checkError(topic.errorCode, `delete topic '${topic.name}'`)
  const existingNames = existing.map((it) => it.name ?? '')
  await checkTopicPermissions(client, `delete the log '${name}'`, existingNames, ['DELETE'])
  if (!(await confirm())) return false
  // By their ids, to spare a log that was created again while the user was asked.
  for (const { name: topic, topicId } of existing) {
    const [result] = await deleteTopics(client, [{ topicId }])
    checkError(result?.errorCode ?? -1, `delete topic '${topic}'`, result?.errorMessage)
  }
  return true
}

export function stateOf(log: string, { move, summary }: InspectedLog): NamedState {
  if (move !== null && move.state !== 'here') {
    const problem = `The log '${log}' does not open here: ${describeState(log, move)}`
    return { log, state: move.state === 'left' ? 'moved' : 'incomplete', problem }
  }
  if (summary.stop !== null) return { log, state: 'stopped', problem: null }
  if (!summary.readers.some(({ name }) => name === DISPUTE))
    return { log, state: 'ok', problem: null }
  const problem = `Instances of '${log}' have had different states, so the log is not trimmed. Correct the state, and call removeReader('${DISPUTE}')`
  return { log, state: 'diverged', problem }
}

export function incomplete(name: string): string {
  return `The log '${name}' lacks its topic '${name}', or you may not see it. Restore the log, or remove the rest with 'highwater log delete ${name}'`
}

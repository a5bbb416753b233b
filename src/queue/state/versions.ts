/** Which version of the shared state a queue gets, and which workers can follow version 2. */
import { describeTopicConfigs, findGroup } from '../../client/admin/index.ts'
import type { GroupDescription } from '../../client/admin/index.ts'
import { KafkaError, retry } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { QueueError } from '../errors.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { NEW_QUEUE_MARK } from '../storage/setup.ts'

/** Begins the member id of a worker that knows version 2. */
export const MEMBER_ID_PREFIX = 'hwq2-'

type Members = GroupDescription['members']

/** Throws the client's errors. */
export async function findWorkers(
  client: ClusterClient,
  { name }: QueueLayout,
): Promise<{ current: Members; older: Members }> {
  const { members = [] } = (await findGroup(client, name)) ?? {}
  const current = members.filter(({ memberId }) => memberId.startsWith(MEMBER_ID_PREFIX))
  return { current, older: members.filter((it) => !current.includes(it)) }
}

/**
 * Why an empty shared state must begin at version 1: an older release has created the queue, or may
 * work on it. Null if it can begin with rows. Throws the client's errors.
 *
 * @param isTool the release of a command or a console says nothing about that of stopped workers
 */
export function whyOldFormat(
  client: ClusterClient,
  layout: QueueLayout,
  isTool: boolean,
): Promise<string | null> {
  return retry(client, () => findSignOfOldRelease(client, layout, isTool)).catch(
    (error: unknown) => {
      if (!(error instanceof KafkaError) || !error.code.endsWith('_AUTHORIZATION_FAILED'))
        throw error
      const right = error.code.startsWith('GROUP')
        ? `DESCRIBE on group '${layout.name}'`
        : `DESCRIBE_CONFIGS on topic '${layout.delayed}'`
      return `its first user needs ${right} to rule out older workers`
    },
  )
}

/** As {@link whyOldFormat}, but a missing right is an error. */
export async function findSignOfOldRelease(
  client: ClusterClient,
  { name, delayed }: QueueLayout,
  isTool: boolean,
): Promise<string | null> {
  const configs = (await describeTopicConfigs(client, [delayed], null)).get(delayed)
  const { name: key, value } = NEW_QUEUE_MARK
  if (!configs?.some((it) => it.name === key && it.value === value))
    return `topic '${delayed}' lacks ${key}=${value}, the mark of a new queue`
  const members = (await findGroup(client, name))?.members
  if (members?.some(({ memberId }) => !memberId.startsWith(MEMBER_ID_PREFIX)))
    return 'it has workers of an older Highwater or of another client'
  return isTool && members?.length === 0 ? 'its workers are down, and may be that old' : null
}

/** @param finding follows the queue's name */
export function oldFormatWarning({ name }: QueueLayout, finding: string): string {
  return `Queue '${name}' ${finding}. That format has no get(), and can hide a lost job. Unless the queue has programs of 0.3, run 'highwater queue upgrade ${name}'`
}

export function needsUpgradeError(action: string, { name }: QueueLayout): QueueError {
  const message = `Cannot ${action}: the queue has the format of Highwater 0.3. When all its programs are newer, call upgrade() or run 'highwater queue upgrade ${name}'`
  return new QueueError('UNSUITABLE', message)
}

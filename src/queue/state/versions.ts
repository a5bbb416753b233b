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

/** True unless an older release has created the queue, or may work on it. Throws the client's errors. */
export function beginsWithRows(client: ClusterClient, layout: QueueLayout): Promise<boolean> {
  return retry(client, async () => {
    const { name, value } = NEW_QUEUE_MARK
    try {
      const configs = (await describeTopicConfigs(client, [layout.delayed], null)).get(
        layout.delayed,
      )
      if (!configs?.some((it) => it.name === name && it.value === value)) return false
      return (await findWorkers(client, layout)).older.length === 0
    } catch (error) {
      if (!(error instanceof KafkaError) || !error.code.endsWith('_AUTHORIZATION_FAILED'))
        throw error
      // Who only adds jobs need not be allowed to describe the group, and then cannot see old workers.
      return false
    }
  })
}

export function needsUpgradeError(action: string, { name }: QueueLayout): QueueError {
  const message = `Cannot ${action}: the queue has the format of Highwater 0.3. When all its programs are newer, call upgrade() or run 'highwater queue upgrade ${name}'`
  return new QueueError('UNSUITABLE', message)
}

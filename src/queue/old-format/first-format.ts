/** Decides which format a queue's shared state gets at its first use, and says why if it is the old one. */
import { describeTopicConfigs, findGroup } from '../../client/admin/index.ts'
import { KafkaError, retry } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { MEMBER_ID_PREFIX } from '../state/members.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { NEW_QUEUE_MARK } from '../storage/setup.ts'

type Warn = (code: string, message: string) => void

export class FirstFormat {
  readonly #layout: QueueLayout
  readonly #isTool: boolean
  /** Null once it has been used, or is not wanted. */
  #warn: Warn | null

  /** @param warn undefined for a command or a console, which is warned through its client */
  constructor(client: ClusterClient, layout: QueueLayout, warn: Warn | undefined) {
    this.#layout = layout
    this.#isTool = warn === undefined
    this.#warn = warn ?? ((_code, message) => client.onWarning?.(message))
  }

  /** Keeps an opening from advising the upgrade that follows. */
  expectUpgrade(): void {
    this.#warn = null
  }

  /**
   * For a log that is empty, and so at version 1. Each client that finds it so upgrades it if it may,
   * so no change comes first. Throws the client's errors, and those of `upgrade`.
   */
  async choose(client: ClusterClient, upgrade: () => Promise<unknown>): Promise<void> {
    const reason = await whyOldFormat(client.patient, this.#layout, this.#isTool)
    if (reason === null) return void (await upgrade())
    const finding = `gets the format of Highwater 0.3, because ${reason}`
    this.#warn?.('OLD_FORMAT', oldFormatWarning(this.#layout, finding))
    this.#warn = null
  }
}

/**
 * Why an empty shared state must begin at version 1: an older release has created the queue, or may
 * work on it. Null if it can begin with rows. Throws the client's errors.
 *
 * @param isTool the release of a command or a console says nothing about that of stopped workers
 */
function whyOldFormat(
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

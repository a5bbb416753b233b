/**
 * Registers a queue as a named reader of a replicated log, if the queue's option `topic` names such
 * a log. The log then does not trim records that the queue has not finished.
 */
import { STATE_SUFFIX } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { RecordView } from '#kafka/records'
import { checkError, KafkaError, retry } from '#client'
import type { ClusterClient } from '#client'
import { groupOffsets, visibleTopics } from '#client/admin'
import type { LogError, TopicReader } from '#libraries/replicated-log/client'
import { QueueError } from '../errors.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { asQueueError } from '../wrap-error.ts'
import { LazyHandle, toQueueErrorCode } from './lazy-handle.ts'
import { isLogError, loadReplicatedLog } from './replicated-log.ts'

/** The log may have been restored meanwhile, so only a reader this young may pass over a record. */
const TRUSTED_MS = 10_000

export class SourceLog {
  readonly topic: string
  readonly #client: ClusterClient
  readonly #handle: LazyHandle<TopicReader>
  readonly #action: string
  #isClosed = false

  private constructor(
    client: ClusterClient,
    queue: string,
    topic: string,
    report: (error: QueueError) => void,
  ) {
    this.topic = topic
    this.#client = client
    this.#action = `use the log '${topic}' for queue '${queue}'`
    this.#handle = new LazyHandle(client, async (fork) =>
      (await loadReplicatedLog()).TopicReader.open(fork, topic, readerNameOf(queue), {
        onEvent: ({ message }) => report(new QueueError('REFUSED', message)),
      }),
    )
  }

  /**
   * Resolves with null if the topic is no log. So it does, with a warning, if no program could open
   * it as one: `NAME.meta` may be an unrelated topic. Throws QueueError.
   */
  static async open(
    client: ClusterClient,
    layout: QueueLayout,
    topic: string,
    report: (error: QueueError) => void,
    warn: (code: string, message: string) => void,
  ): Promise<SourceLog | null> {
    const source = new SourceLog(client, layout.name, topic, report)
    try {
      if (!(await retry(client, () => hasMetaTopic(client, topic)))) return null
      await source.#handle.open()
      return source
    } catch (error) {
      if (!isLogError(error)) throw asQueueError(error, source.#action, layout)
      if (error.code !== 'UNSUITABLE') throw source.#errorOf(error)
      const message = `Queue '${layout.name}' cannot become a reader of the replicated log '${topic}', so snapshots can delete records before they have run, and records that no state machine has applied become jobs. ${error.message}`
      warn('TOPIC_IS_LOG', message)
      return null
    }
  }

  /**
   * False if the record has run, or if no state machine has applied it. None applies what another
   * producer has written in a transaction. Throws QueueError.
   */
  async isJob(
    { record, isTransactional }: { record: RecordView; isTransactional: boolean },
    topicId: Uuid,
  ): Promise<boolean> {
    const askedAtMs = this.#client.nowMs()
    for (;;) {
      const verdict = await this.#use(async (reader) => {
        const isSameTopic = reader.topicId === topicId
        if (isSameTopic && !isTransactional && (await reader.isUnreadChange(record))) return true
        const trustedSinceMs = isSameTopic ? askedAtMs - TRUSTED_MS : askedAtMs
        // Nothing is known about a record of a deleted topic, so it runs.
        return reader.openedAtMs >= trustedSinceMs ? !isSameTopic : null
      })
      if (verdict !== null) return verdict
    }
  }

  /** All records below this offset are finished. Throws QueueError. */
  async advance(offset: number): Promise<void> {
    await this.#use(async (reader) => (await reader.advance(offset)) || null)
  }

  close(): void {
    this.#isClosed = true
    void this.#handle.close(0)
  }

  /** After a failure, or if `call` resolves with null, the next use opens the log again. */
  async #use<T>(call: (reader: TopicReader) => Promise<T | null>): Promise<T | null> {
    if (this.#isClosed) throw new QueueError('CLOSED', `Cannot ${this.#action}: it is closed`)
    const handle = this.#handle
    let reader = handle.value
    let result: T | null = null
    try {
      reader ??= await handle.open()
      result = await call(reader)
    } catch (error) {
      if (!isLogError(error)) throw error
      // CLOSED: a concurrent use has dropped this reader.
      if (reader === null || error.code !== 'CLOSED') throw this.#errorOf(error)
    } finally {
      if (reader !== null && result === null) handle.drop(reader)
    }
    return result
  }

  #errorOf(cause: LogError): QueueError {
    return new QueueError(toQueueErrorCode(cause), `Cannot ${this.#action}: ${cause.message}`, {
      cause,
    })
  }
}

/**
 * Removes a queue's readers from the logs that the user may change. Call it before the queue's group
 * is deleted. Throws QueueError and the client's errors.
 */
export async function removeReadersOf(client: ClusterClient, { name }: QueueLayout): Promise<void> {
  const topics = new Set(await visibleTopics(client))
  const logs = [...topics].filter((it) => topics.has(`${it}.meta`) && !it.endsWith(STATE_SUFFIX))
  if (logs.length === 0) return
  const offsets = await groupOffsets(client, { group: name, kind: 'share' }).catch(
    (error: unknown) => {
      if (error instanceof KafkaError && error.errorCode === errorCodes.GROUP_ID_NOT_FOUND)
        return []
      throw error
    },
  )
  const { TopicReader } = await loadReplicatedLog()
  for (const log of logs) {
    // Until a worker has run, only the logs know of the queue.
    if (offsets.length > 0 && !offsets.some(({ topic }) => topic === log)) continue
    await TopicReader.remove(client.fork(), log, readerNameOf(name)).catch((cause: unknown) => {
      if (!isLogError(cause)) throw cause
      if (isOutOfReach(cause)) return
      throw new QueueError(
        toQueueErrorCode(cause),
        `Cannot delete queue '${name}': ${cause.message}`,
        { cause },
      )
    })
  }
}

function readerNameOf(queue: string): string {
  return `queue:${queue}`
}

function isOutOfReach({ code }: LogError): boolean {
  return code === 'NOT_ALLOWED' || code === 'UNSUITABLE'
}

/** Also false if the user may not describe it. */
async function hasMetaTopic(client: ClusterClient, topic: string): Promise<boolean> {
  const errorCode = (await client.metadata([`${topic}.meta`])).topics[0]?.errorCode ?? -1
  const absent: number[] = [
    errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
    errorCodes.TOPIC_AUTHORIZATION_FAILED,
    errorCodes.INVALID_TOPIC_EXCEPTION,
  ]
  if (absent.includes(errorCode)) return false
  checkError(errorCode, `describe topic '${topic}.meta'`)
  return true
}

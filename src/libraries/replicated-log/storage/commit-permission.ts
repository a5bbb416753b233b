/**
 * Checks whether the user has the WRITE ACL on a log's topic. An instance without it cannot commit,
 * and must not store snapshots or other claims about the state. Brokers cannot enforce that: named
 * readers need WRITE on `NAME.meta`, which also holds the snapshots, fingerprints and stops.
 */
import { LogError } from '#storage/log'
import type { TopicMetadata } from '#client'
import { isMissingPermission } from '#client/admin'
import { asLogError } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'

export class CommitPermission {
  readonly #records: Partition
  #isMissing: boolean

  constructor(records: Partition) {
    this.#records = records
    this.#isMissing = lacksWrite(records.topic.metadata)
  }

  /** As of the opening, or the last {@link check}. Null too if the broker does not tell the permissions. */
  get refusal(): string | null {
    if (!this.#isMissing) return null
    return `This user lacks the permissions to commit to '${this.#records.topic.name}', so it stores no snapshot. Open it with readOnly: true, or grant WRITE on that topic`
  }

  /**
   * Asks again while the right is missing. Rejects with LogError, such as NOT_ALLOWED.
   *
   * @param message that of NOT_ALLOWED. Default: {@link refusal}
   */
  async check(message?: string): Promise<void> {
    if (!this.#isMissing) return
    const { client, topic } = this.#records
    const { topics } = await client.patient
      .metadata([topic.name], false, { withPermissions: true })
      .catch((error: unknown) => Promise.reject(asLogError(error, `describe '${topic.name}'`)))
    this.#isMissing = topics.some((it) => it.errorCode !== 0 || lacksWrite(it))
    if (this.refusal !== null) throw new LogError('NOT_ALLOWED', message ?? this.refusal)
  }
}

export function lacksWrite({ topicAuthorizedOperations }: TopicMetadata): boolean {
  return isMissingPermission('WRITE', topicAuthorizedOperations)
}

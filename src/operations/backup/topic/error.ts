/** The error with which a restore of a topic is refused, and its codes. */
import { ownerText } from '#client/admin'
import type { OwnerName } from '#client/admin'

export type TopicRestoreErrorCode =
  | 'INTERNAL_TOPIC'
  | 'PART_OF_QUEUE'
  | 'NOT_IN_BACKUP'
  | 'TOPIC_EXISTS'
  | 'GROUP_IN_USE'
  | 'OTHER_RESTORE'
  | 'UNSUPPORTED_CLUSTER'

/** A refusal that trying again does not change. */
export class TopicRestoreError extends Error {
  override readonly name = 'TopicRestoreError'
  readonly code: TopicRestoreErrorCode

  constructor(code: TopicRestoreErrorCode, what: string | OwnerName, why: string) {
    super(
      `Cannot restore ${typeof what === 'string' ? `topic '${what}'` : ownerText(what)}: ${why}`,
    )
    this.code = code
  }
}

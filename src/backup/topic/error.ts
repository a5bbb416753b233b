export type TopicRestoreErrorCode =
  | 'INTERNAL_TOPIC'
  | 'NOT_IN_BACKUP'
  | 'TOPIC_EXISTS'
  | 'OTHER_RESTORE'
  | 'UNSUPPORTED_CLUSTER'

/** A refusal that trying again does not change. */
export class TopicRestoreError extends Error {
  override readonly name = 'TopicRestoreError'
  readonly code: TopicRestoreErrorCode

  constructor(code: TopicRestoreErrorCode, topic: string, why: string) {
    super(`Cannot restore topic '${topic}': ${why}`)
    this.code = code
  }
}

export { TopicRestoreError } from './error.ts'
export { restoreTopic } from './restore-topic.ts'
export type { RestoredTopic, RestoreStart, RestoreTopicOptions } from './restore-topic.ts'

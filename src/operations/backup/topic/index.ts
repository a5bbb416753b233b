export { TopicRestoreError } from './error.ts'
export { restoreTopic, restoreTopics } from './restore-topic.ts'
export type { RestoredTopic, RestoreStart, RestoreTopicOptions } from './restore-topic.ts'

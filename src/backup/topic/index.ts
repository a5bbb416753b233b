export { TopicRestoreError } from './error.ts'
export type { TopicPlan } from './plan.ts'
export { restoreTopic } from './restore-topic.ts'
export type { RestoredTopic, RestoreTopicOptions } from './restore-topic.ts'

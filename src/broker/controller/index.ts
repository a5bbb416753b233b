export type {
  CommittedMetadata,
  ControllerDeps,
  ControllerOptions,
} from './active-controller-driver.ts'
export type { ClusterController, ControllerRequest, TopicCreator } from './requests.ts'
export { Controller } from './controller-driver.ts'
export type { RequestInfo, RequestOf, ResponseOf } from './decision.ts'
export { ensureTopicRequest, takesDefaultReplicas } from './topics/create-topics.ts'
export { settingsForNewTopics } from './topics/partition-records.ts'
export { controllerRequests } from './requests.ts'
export { leadsAnything } from './brokers/leaderships.ts'
export { placeReplicas } from './topics/placement.ts'
export { METADATA_TOPIC, topicNameProblem } from './topics/topic-names.ts'
export { replaceConfigs } from './cluster/configs.ts'
export { ownerRetentionError } from './cluster/owner-retention.ts'
export { definitionOf, editConfigs, withChanges } from './cluster/config-edits.ts'
export { errorFields, errorResponse } from './decision.ts'
export { isReassigning } from './partitions/reassignment-progress.ts'

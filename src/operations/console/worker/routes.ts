/**
 * The routing tables that map each endpoint name in `contract/` to its implementation. The table
 * that holds a call decides what access the call needs.
 */
import { accessChanges, accessViews, planAccess } from '../access/endpoints.ts'
import { configure } from '../actions/configure.ts'
import { createTopic, topicDefaults } from '../actions/create-topic.ts'
import { flush } from '../actions/flush.ts'
import { deleteGroup, planSkip, skipRecord } from '../actions/groups.ts'
import * as queueChanges from '../actions/job-queues.ts'
import { exportOffsets, moveOffsets, planImport, planOffsets } from '../actions/offsets.ts'
import { planSetting } from '../actions/plan-setting.ts'
import { produce } from '../actions/produce.ts'
import { addPartitions, deleteTopic, planDeletion, planPurge, purge } from '../actions/topics.ts'
import type { Changes, MessageCalls, Questions, Views } from '../contract/index.ts'
import { lines, ranges, record, scan } from '../messages/calls.ts'
import { describeJob, jobs, schedules } from '../messages/jobs.ts'
import { logChanges } from '../messages/log-changes.ts'
import { store } from '../messages/store.ts'
import { registryBrokers } from '../schemas/brokers.ts'
import { schemaCalls } from '../schemas/calls.ts'
import { events } from '../views/events.ts'
import { allDisksLost, exposure, plug } from '../views/exposure.ts'
import { group, groups } from '../views/groups.ts'
import { doctor, findings, nodes, outage, service, session } from '../views/health.ts'
import { pastLag, traffic } from '../views/history.ts'
import { jobQueue, jobQueues } from '../views/job-queues.ts'
import { logViews } from '../views/logs.ts'
import { nodeReplicas } from '../views/node.ts'
import { ends, replicas } from '../views/replicas.ts'
import { segments } from '../views/segments.ts'
import { settings } from '../views/settings.ts'
import { stalledGroups } from '../views/stalled-groups.ts'
import { missingTopic, topic, topicNames, topics } from '../views/topics.ts'
import { startWalk, walk } from '../walk/walk.ts'
import type { Endpoints } from '../core/endpoint.ts'

export const views: Endpoints<Views> = {
  ...accessViews,
  session,
  findings,
  outage,
  service,
  exposure,
  allDisksLost,
  plug,
  topicNames,
  topics,
  topic,
  missingTopic,
  replicas,
  ends,
  groups,
  group,
  stalledGroups,
  jobQueues,
  jobQueue,
  ...logViews,
  nodes,
  nodeReplicas,
  traffic,
  pastLag,
  segments,
  settings,
  events,
  walk,
}

export const questions: Endpoints<Questions> = {
  doctor,
  planAccess,
  planOffsets,
  planImport,
  exportOffsets,
  topicDefaults,
  planSetting,
  planPurge,
  planDeletion,
  registryBrokers,
}

export const messageCalls: Endpoints<MessageCalls> = {
  ...schemaCalls,
  ranges,
  scan,
  record,
  lines,
  planSkip,
  jobs,
  job: describeJob,
  schedules,
  logChanges,
  store,
}

export const changes: Endpoints<Changes> = {
  ...accessChanges,
  createTopic,
  addPartitions,
  purge,
  deleteTopic,
  configure,
  flush,
  moveOffsets,
  skipRecord,
  deleteGroup,
  ...queueChanges,
  produce,
  walk: startWalk,
}

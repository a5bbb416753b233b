/**
 * The permissions of each role on a job queue and on a replicated log. `acl create --role` grants
 * these permissions, docs/reference/roles.md is generated from them, and roles.test.ts and
 * role-limits.test.ts in test/security test them.
 */
import type { Operation } from '#kafka/security/acls'
import { layoutOf, topicsOf } from '#libraries/queue'

/** Each of the operations on each of the resources. */
export interface Permissions {
  readonly operations: readonly Operation[]
  readonly type: 'TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID'
  readonly names: readonly string[]
  readonly isPrefixed?: boolean
}

export interface Preset {
  /** Who takes the role, in Markdown. */
  readonly who: string
  /** The library's functions and methods that it allows, besides opening and closing. */
  readonly calls: readonly string[]
  /**
   * The calls of other roles that this role's permissions allow too, because Kafka's ACLs are
   * coarser.
   */
  readonly alsoAllows: readonly string[]
  readonly permissions: readonly Permissions[]
}

export interface Presets {
  /** A part of every role. */
  readonly common: readonly Permissions[]
  readonly roles: Readonly<Record<string, Preset>>
}

function onTopics(operations: readonly Operation[], ...names: string[]): Permissions {
  return { operations, type: 'TOPIC', names }
}

function onGroups(operations: readonly Operation[], ...names: string[]): Permissions {
  return { operations, type: 'GROUP', names }
}

/** A store's producers use one name for their transactional id and their group. */
function onTransactions(name: string, isPrefixed: boolean): Permissions[] {
  return [
    { operations: ['WRITE'], type: 'TRANSACTIONAL_ID', names: [name], isPrefixed },
    { operations: ['READ'], type: 'GROUP', names: [name], isPrefixed },
  ]
}

/** Throws QueueError if no queue can have this name. */
export function queuePresets(queue: string): Presets {
  const layout = layoutOf(queue)
  const { name, delayed, dead, state, history } = layout
  const stateTopics = [state, `${state}.meta`]
  // Its first use creates the shared state. Whoever has loaded it stores snapshots, and trims it.
  const useState = onTopics(['CREATE', 'READ', 'WRITE', 'DELETE'], ...stateTopics)
  const takeJobs = [
    onTopics(['READ', 'WRITE', 'DELETE'], name, delayed),
    onGroups(['READ'], name, delayed),
  ]
  const likeWorker = [
    'add',
    'addIfAbsent',
    'get',
    'schedule',
    'runSchedule',
    'removeSchedule',
    'counts',
    'jobs',
    'schedules',
    'isPaused',
    'idle',
    'runNow',
    'cancel',
    'cancelAll',
    'pause',
    'resume',
  ]
  return {
    common: [
      onTopics(['DESCRIBE', 'DESCRIBE_CONFIGS'], ...topicsOf(layout)),
      onGroups(['DESCRIBE'], name, delayed),
      onGroups(['DESCRIBE_CONFIGS'], name),
    ],
    roles: {
      add: {
        who: 'a program that adds or schedules jobs',
        calls: ['add', 'addIfAbsent', 'get', 'schedule', 'runSchedule', 'removeSchedule'],
        alsoAllows: ['counts', 'schedules', 'isPaused', 'pause', 'resume'],
        permissions: [onTopics(['WRITE'], name, delayed), useState],
      },
      work: {
        who: 'a worker',
        calls: ['work'],
        alsoAllows: [...likeWorker],
        permissions: [
          ...takeJobs,
          onTopics(['WRITE'], dead),
          useState,
          onTopics(['CREATE', 'WRITE'], history),
        ],
      },
      watch: {
        who: 'a dashboard, or a person who changes nothing',
        calls: [
          'counts',
          'jobs',
          'get',
          'history',
          'result',
          'deadLetters',
          'schedules',
          'isPaused',
          'idle',
        ],
        alsoAllows: [],
        permissions: [onTopics(['READ'], ...topicsOf(layout))],
      },
      manage: {
        who: 'an operator, or a program that cancels jobs',
        calls: [
          'runNow',
          'cancel',
          'cancelAll',
          'pause',
          'resume',
          'retryDeadLetters',
          'deleteDeadLetters',
        ],
        alsoAllows: [
          'add',
          'addIfAbsent',
          'get',
          'schedule',
          'runSchedule',
          'removeSchedule',
          'counts',
          'jobs',
          'deadLetters',
          'schedules',
          'isPaused',
          'idle',
        ],
        permissions: [
          onTopics(['READ', 'WRITE'], name),
          onTopics(['READ'], delayed),
          onTopics(['READ', 'WRITE', 'DELETE'], dead),
          useState,
          onTopics(['WRITE'], history),
        ],
      },
      erase: {
        who: 'whoever [erases](../operations/erase.md#a-job-queue) finished jobs',
        calls: ['erase'],
        alsoAllows: ['work', ...likeWorker],
        permissions: [
          ...takeJobs,
          onTopics(['WRITE', 'DELETE'], dead),
          onTopics(['READ', 'WRITE', 'DELETE'], ...stateTopics),
          onTopics(['DELETE'], history),
        ],
      },
      create: {
        who: 'whoever opens the queue first, runs `queue create`, or changes `keepHistoryMs`',
        calls: [],
        alsoAllows: [],
        permissions: [
          onTopics(['CREATE'], name, delayed, dead, history),
          onTopics(['WRITE', 'ALTER_CONFIGS'], dead),
          onTopics(['ALTER_CONFIGS'], history),
          onGroups(['ALTER_CONFIGS'], name),
        ],
      },
      delete: {
        who: 'whoever deletes the queue',
        calls: ['deleteQueue'],
        alsoAllows: [],
        permissions: [
          onTopics(['DELETE'], ...topicsOf(layout)),
          onGroups(['DELETE'], name, delayed),
          onGroups(['ALTER_CONFIGS'], name),
        ],
      },
    },
  }
}

export function logPresets(name: string): Presets {
  const meta = `${name}.meta`
  return {
    common: [onTopics(['READ', 'DESCRIBE_CONFIGS'], name, meta)],
    roles: {
      read: {
        who: 'a program with `readOnly`',
        calls: [
          'sync',
          'read',
          'iterate',
          'tail',
          'loadSnapshot',
          'waitFor',
          'changes',
          'readers',
          'checkStateMachine',
        ],
        alsoAllows: ['subscribers'],
        permissions: [],
      },
      follow: {
        who: 'the same with named readers or subscribers, or a queue whose `topic` is the log',
        calls: ['openReader', 'subscribe'],
        alsoAllows: ['subscribers'],
        permissions: [onTopics(['WRITE'], meta)],
      },
      write: {
        who: 'a program without `readOnly`',
        calls: [
          'commit',
          'commitAll',
          'saveSnapshot',
          'truncateBefore',
          'snapshot',
          'upgrade',
          'erase',
          'openReader',
          'removeReader',
          'transact',
          'discard',
          'subscribers',
          'removeSubscriber',
        ],
        alsoAllows: ['subscribe'],
        permissions: [
          onTopics(['WRITE', 'DELETE'], name, meta),
          ...onTransactions(`${name}:outbox:`, true),
          ...onTransactions(`${name}:clock`, false),
        ],
      },
      create: {
        who: 'whoever opens the log first, unless its topics are declared',
        calls: [],
        alsoAllows: ['openReader', 'subscribe', 'subscribers'],
        permissions: [onTopics(['CREATE'], name, meta), onTopics(['WRITE'], meta)],
      },
      delete: {
        who: 'whoever runs `log delete`',
        calls: [],
        alsoAllows: ['truncateBefore', 'subscribers'],
        permissions: [onTopics(['DELETE'], name, meta)],
      },
    },
  }
}

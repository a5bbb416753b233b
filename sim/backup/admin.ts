/** The administrator: makes and deletes topics, settings and ACLs. */
import type { Uuid } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { createTopic, expectOneOf } from '../cluster/transactions/requests.ts'
import type { User } from './scene.ts'
import { factNames, INPUTS, LogShadow, SCRATCH } from './shadow.ts'
import type { Fact } from './shadow.ts'
import { Writer } from './writers.ts'

const TOPIC = 2
const SET = 0
const DELETE = 1
const LITERAL = 3
const READ = 3
const ALLOW = 3
/** Settings of {@link INPUTS} that have no effect in a run. */
const SETTINGS = ['file.delete.delay.ms', 'max.message.bytes', 'min.compaction.lag.ms']
const VALUE = '1234567'

export interface NewTopic {
  readonly fact: Fact
  readonly logs: readonly LogShadow[]
}

/** @param made earlier than now if a delayed request of an earlier creation may make the topic */
export async function addTopic(
  admin: User,
  name: string,
  partitionCount: number,
  settings: Record<string, string> = {},
  made = admin.begin(),
): Promise<NewTopic> {
  const { facts } = admin.scene.shadow
  const topicId = await admin.perform(made, async () => {
    for (;;) {
      await createTopic(admin, name, partitionCount, settings)
      const id = await idOf(admin, name)
      // A node that lags may still know the deleted topic.
      if (id !== null && !facts.has(factNames.topic(name, id))) return id
      await admin.pause(100)
    }
  })
  // An id cannot come back, however often the request was sent.
  made.isRepeated = false
  const fact = { made, removed: null }
  facts.set(factNames.topic(name, topicId), fact)
  const logs = Array.from(
    { length: partitionCount },
    (_, index) => new LogShadow(name, topicId, index),
  )
  return { fact, logs }
}

/** Makes {@link SCRATCH}, writes to it and deletes it, again and again. */
export async function keepRecreating(
  admin: User,
  onDeleted: (log: LogShadow) => void,
): Promise<void> {
  const { scene, prng } = admin
  for (let made = admin.begin(); !scene.isOver;) {
    const { fact, logs } = await addTopic(admin, SCRATCH, 1, {}, made)
    const [log] = logs as [LogShadow]
    scene.shadow.logs.push(log)
    const writer = new Writer(admin, log)
    for (let left = prng.int(2, 8); left > 0; left--) {
      await writer.write()
      await admin.pause(0, 1_000)
    }
    fact.removed = admin.begin()
    made = admin.begin()
    await admin.perform(fact.removed, () => deleteTopic(admin, log.topicId))
    scene.count('deleted topics')
    onDeleted(log)
    await admin.pause(0, prng.pick([50, 3_000]))
  }
}

/** Makes one setting or ACL after another, and removes some of them. */
export async function keepChanging(admin: User): Promise<void> {
  const { scene, prng } = admin
  const keys = [...SETTINGS]
  for (let index = 0; !scene.isOver; index++) {
    const key = prng.chance(0.5) ? keys.pop() : undefined
    const principal = `User:${index}`
    const change = (isOn: boolean) =>
      key === undefined ? changeAcl(admin, principal, isOn) : changeSetting(admin, key, isOn)
    const fact: Fact = { made: admin.begin(), removed: null }
    const name = key === undefined ? factNames.acl(principal) : factNames.setting(key, VALUE)
    scene.shadow.facts.set(name, fact)
    await admin.perform(fact.made, () => change(true))
    await admin.pause(500, 3_000)
    if (prng.chance(0.5)) continue
    fact.removed = admin.begin()
    await admin.perform(fact.removed, () => change(false))
  }
}

/** Null if the node that answers knows no such topic. */
async function idOf(admin: User, name: string): Promise<Uuid | null> {
  const { topic } = await admin.send({
    to: null,
    api: [kafka.MetadataRequest, kafka.MetadataResponse],
    version: 12,
    request: { topics: [{ name }], allowAutoTopicCreation: false },
    pick: ({ topics }) => ({ errorCode: 0, topic: topics[0] }),
  })
  return topic?.errorCode === 0 ? topic.topicId : null
}

async function deleteTopic(admin: User, topicId: Uuid): Promise<void> {
  const { errorCode } = await admin.send({
    to: null,
    api: [kafka.DeleteTopicsRequest, kafka.DeleteTopicsResponse],
    version: 6,
    request: { timeoutMs: 5_000, topics: [{ name: null, topicId }] },
    // An earlier try has deleted the topic if its answer was lost.
    pick: ({ responses: [only] }) =>
      only?.errorCode === kafka.errorCodes.UNKNOWN_TOPIC_ID ? { errorCode: 0 } : only,
  })
  expectOneOf('DeleteTopics', errorCode)
}

async function changeSetting(admin: User, name: string, isOn: boolean): Promise<void> {
  const configs = [{ name, value: isOn ? VALUE : null, configOperation: isOn ? SET : DELETE }]
  const { errorCode } = await admin.send({
    to: null,
    api: [kafka.IncrementalAlterConfigsRequest, kafka.IncrementalAlterConfigsResponse],
    version: 1,
    request: {
      resources: [{ resourceType: TOPIC, resourceName: INPUTS, configs }],
      validateOnly: false,
    },
    pick: ({ responses }) => responses[0],
  })
  expectOneOf('IncrementalAlterConfigs', errorCode)
}

async function changeAcl(admin: User, principal: string, isOn: boolean): Promise<void> {
  const permission = { operation: READ, permissionType: ALLOW }
  const acl = { resourceType: TOPIC, resourceName: INPUTS, resourcePatternType: LITERAL, host: '*' }
  const filter = {
    resourceTypeFilter: TOPIC,
    resourceNameFilter: INPUTS,
    patternTypeFilter: LITERAL,
    hostFilter: null,
  }
  const { errorCode } = isOn
    ? await admin.send({
        to: null,
        api: [kafka.CreateAclsRequest, kafka.CreateAclsResponse],
        version: 3,
        request: { creations: [{ ...acl, ...permission, principal }] },
        pick: ({ results }) => results[0],
      })
    : await admin.send({
        to: null,
        api: [kafka.DeleteAclsRequest, kafka.DeleteAclsResponse],
        version: 3,
        request: { filters: [{ ...filter, ...permission, principalFilter: principal }] },
        pick: ({ filterResults }) => filterResults[0],
      })
  expectOneOf('A change of ACLs', errorCode)
}

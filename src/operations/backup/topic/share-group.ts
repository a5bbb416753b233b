/**
 * Restores the settings of a queue's share group, and the group's record of which jobs are
 * finished.
 */
import { counted, partitionName, present } from '#foundation/base'
import { NO_HISTORY } from '#kafka/coordinator-records'
import type { StateBatch } from '#kafka/coordinator-records/share-state'
import { configResourceTypes } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import {
  errorCodes,
  WriteShareGroupStateRequest,
  WriteShareGroupStateResponse,
} from '#kafka/protocol'
import { wholeBatches } from '#kafka/records'
import type { ArchivedLog, Point } from '#storage/archive'
import { ACKNOWLEDGED, ARCHIVED } from '#broker/coordinators/share-state'
import type { StoredShareState } from '#broker/coordinators/share-state'
import { checkError, KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  alterConfigs,
  checkGroupPermission,
  checkTopicPermissions,
  describeTopics,
  setGroupOffsets,
} from '#client/admin'
import { logNameOf } from '../names.ts'
import type { ExtentReader } from './coordinator-state.ts'
import { withRestoreRetries } from './retries.ts'
import { describeTarget } from './target.ts'

/** What a point says about the share groups. */
export interface ArchivedShares {
  readonly point: Point
  readonly image: MetadataImage
  readonly shares: readonly StoredShareState[]
  readonly reader: ExtentReader
}

interface Progress {
  readonly topic: string
  readonly partition: number
  /** All records below are finished. */
  readonly offset: number
  /** So are these, above it. */
  readonly finished: readonly StateBatch[]
}

/** Where a share group stood in the partitions of one topic. */
export interface SharePlaces {
  readonly group: string
  readonly places: readonly Progress[]
}

export const NOT_ALLOWED = 'that takes READ on the group and the topic'

interface ShareGroupOptions {
  /** The topics that this restore has filled. They still have their marks. */
  readonly restored: readonly string[]
  readonly dryRun: boolean
  readonly onWarning: (message: string) => void
}

/** It can be repeated. The group also goes back to the point in a live topic that it reads. */
export async function restoreShareGroup(
  client: ClusterClient,
  group: string,
  archived: ArchivedShares,
  { restored, dryRun, onWarning }: ShareGroupOptions,
): Promise<void> {
  const { image, shares } = archived
  const own = shares.filter(({ key }) => key.groupId === group)
  const places: Progress[] = []
  for (const [topicId, states] of Map.groupBy(own, ({ key }) => key.topicId)) {
    const topic = image.topics.byId(topicId)?.name
    if (topic === undefined) continue
    const inTopic = await placesIn(archived, topic, states)
    // Equal offsets in another topic of that name may be other records.
    if (restored.includes(topic) || (await describeTarget(client, topic))?.topicId === topicId)
      places.push(...inTopic)
    else onWarning(lostPlaceWarning({ group, places: inTopic }, topic, 'that topic was deleted'))
  }
  if (dryRun) return
  await withRestoreRetries(client, () => setConfigs(client, group, image))
  await setPlaces(client, { group, places }, onWarning)
}

/** Rejects with KafkaError if {@link restoreShareGroup} would lack a permission. */
export async function checkShareGroupPermissions(
  client: ClusterClient,
  group: string,
  { image, shares }: ArchivedShares,
): Promise<void> {
  await setConfigs(client, group, image, { validateOnly: true }).catch((error: unknown) => {
    // A setting may name a topic that is not back yet.
    if (isNotAllowed(error) || !(error instanceof KafkaError)) throw error
  })
  const topics = shares.flatMap(({ key }) =>
    key.groupId === group ? (image.topics.byId(key.topicId)?.name ?? []) : [],
  )
  if (topics.length === 0) return
  await checkGroupPermission(client, 'restore', group, 'READ')
  await checkTopicPermissions(client, 'restore', [...new Set(topics)], ['READ'])
}

async function setConfigs(
  client: ClusterClient,
  name: string,
  { configs }: MetadataImage,
  { validateOnly = false } = {},
): Promise<void> {
  const settings = configs.of(configResourceTypes.GROUP, name)
  const changes = Array.from(settings, ([key, value]) => ({ name: key, value }))
  if (changes.length > 0) await alterConfigs(client, { kind: 'group', name }, changes, validateOnly)
}

/**
 * For a group that is not restored itself. A user without permissions on the group still gets the
 * topic back.
 */
export async function restorePlaces(
  client: ClusterClient,
  share: SharePlaces,
  topic: string,
  onWarning: (message: string) => void,
): Promise<void> {
  await setPlaces(client, share, onWarning).catch((error: unknown) => {
    if (!isNotAllowed(error)) throw error
    onWarning(lostPlaceWarning(share, topic, NOT_ALLOWED))
  })
}

export function isNotAllowed(error: unknown): boolean {
  const codes: number[] = [
    errorCodes.GROUP_AUTHORIZATION_FAILED,
    errorCodes.TOPIC_AUTHORIZATION_FAILED,
  ]
  return error instanceof KafkaError && codes.includes(error.errorCode)
}

/** A share group's state belongs to the topic's old id, and so do the ids that a queue generates. */
export function lostPlaceWarning(
  { group, places }: SharePlaces,
  topic: string,
  why: string,
): string {
  const offsets = places.map(({ partition, offset }) => `${partition} at ${offset}`)
  return `The share group '${group}' does not get its place in topic '${topic}' back, because ${why}. Without a place, a job queue runs finished jobs again, under new ids. Another share group starts at its share.auto.offset.reset, and by default skips the records. It stood in partition ${offsets.join(', ')}: move it there with 'highwater group reset-offsets --force', while it has no members.`
}

/** @param states of one group in that topic */
export async function placesIn(
  { point, reader }: ArchivedShares,
  topic: string,
  states: readonly StoredShareState[],
): Promise<Progress[]> {
  const places: Progress[] = []
  for (const { key, value } of states) {
    const { topicId, partition } = key
    const name = logNameOf({ topic, topicId, partition })
    const log = point.logs.get(name)
    if (log === undefined) continue
    const end = await endOfEpoch(reader, name, log, value.historyEpoch)
    const finished = value.stateBatches
      .filter((it) => it.firstOffset < end && [ACKNOWLEDGED, ARCHIVED].includes(it.deliveryState))
      .map((it) => ({ ...it, lastOffset: Math.min(it.lastOffset, end - 1) }))
    places.push({ topic, partition, offset: Math.min(value.startOffset, end), finished })
  }
  return places.sort((a, b) => a.partition - b.partition)
}

async function setPlaces(
  client: ClusterClient,
  { group, places }: SharePlaces,
  onWarning: (message: string) => void,
): Promise<void> {
  for (const place of places) {
    if (await withRestoreRetries(client, () => restoreProgress(client, group, place))) continue
    onWarning(
      `${counted(countOf(place.finished), 'finished job')} in ${partitionName(place)} may run again. Restoring the state of jobs that ended before an earlier one needs CLUSTER_ACTION on the cluster.`,
    )
  }
}

/**
 * A state says nothing about the records of later leaders. They may have taken the offsets of lost
 * ones (`broker/coordinators/share-state/history.ts`).
 */
async function endOfEpoch(
  reader: ExtentReader,
  log: string,
  { extents, end }: ArchivedLog,
  epoch: number,
): Promise<number> {
  const later = epoch === NO_HISTORY ? undefined : extents.find(({ mark }) => mark > epoch)
  if (later === undefined) return end
  for await (const { bytes } of reader.read([{ ...later, log }])) {
    for (const { leaderEpoch, baseOffset } of wholeBatches(bytes))
      if (leaderEpoch > epoch) return Math.min(baseOffset, end)
  }
  return Math.min(later.offset, end)
}

/** False if the user may set only the start offset. */
async function restoreProgress(
  client: ClusterClient,
  groupId: string,
  { topic, partition, offset, finished }: Progress,
): Promise<boolean> {
  const action = `restore the state of share group '${groupId}' in ${partitionName(topic, partition)}`
  const group = { group: groupId, kind: 'share' } as const
  const [moved] = await setGroupOffsets(client, group, [{ topic, partition, offset }])
  checkError(moved?.errorCode ?? -1, action)
  if (finished.length === 0) return true
  const [described] = await describeTopics(client, [topic])
  const { topicId, partitions } = present(described, 'A missing topic is an error')
  const state = {
    partition,
    // That of the reset above.
    stateEpoch: -1,
    leaderEpoch: partitions[partition]?.leaderEpoch ?? -1,
    startOffset: offset,
    deliveryCompleteCount: countOf(finished),
    stateBatches: [...finished],
  }
  try {
    const node = await client.shareCoordinator(groupId, topicId, partition)
    const request = { groupId, topics: [{ topicId, partitions: [state] }] }
    const answer = await node.send(
      WriteShareGroupStateRequest,
      WriteShareGroupStateResponse,
      request,
    )
    const result = answer.results[0]?.partitions[0]
    checkError(result?.errorCode ?? -1, action, result?.errorMessage)
    return true
  } catch (error) {
    const { CLUSTER_AUTHORIZATION_FAILED } = errorCodes
    if (error instanceof KafkaError && error.errorCode === CLUSTER_AUTHORIZATION_FAILED)
      return false
    throw error
  }
}

function countOf(batches: readonly StateBatch[]): number {
  return batches.reduce((sum, it) => sum + it.lastOffset - it.firstOffset + 1, 0)
}

/**
 * Diagnoses partitions in which a group has unread records, but its offset does not move. Pure.
 *
 * That alone proves nothing, because a healthy consumer may work for minutes between two commits
 * (see the README of this module). There are two signs of a real problem:
 *
 * - The members that take the partition leave, one after the other. Only then is a skip offered.
 * - The member has had time for all the records that it can have fetched, even if it is very slow.
 */
import { formatAgo, partitionName } from '#foundation/base'
import { readAndSkip, readCommand } from './commands.ts'
import type { PartitionPosition } from './commands.ts'
import { figure, namesOf } from './finding.ts'
import type { Case, Finding } from './finding.ts'
import type { Stall } from './stalls.ts'
import type { Watch } from './watch.ts'

/** One restart may be a deployment. */
const RESTARTS_MIN = 2
/** A member that stays for so many times the patience does not crash. A dead one is removed sooner. */
const SURVIVAL_FACTOR = 4
/** kafkajs retries a record for about 10 s before it leaves the group. */
const RETRYING_FACTOR = 2
/** The slowest consumer that is taken to be healthy: one record a second, by default. */
const RECORDS_PER_PATIENCE_MIN = 15

const LOSS_AT_END =
  'A consumer that starts at the end fails on a later record, and passes over it at each restart.'

function readMsOf({ reader }: Stall): number {
  return reader?.readMs ?? 0
}

function isCrashing(stall: Stall, patienceMs: number): boolean {
  return stall.restarts >= RESTARTS_MIN && readMsOf(stall) < SURVIVAL_FACTOR * patienceMs
}

function isOverdue({ isCommitted, reader }: Stall, patienceMs: number): boolean {
  if (!isCommitted || reader === null) return false
  return reader.readMs >= patienceMs * Math.max(1, reader.waiting / RECORDS_PER_PATIENCE_MIN)
}

/** True if members come and go, and only a longer look can tell whether they crash on a record. */
export function mayBeCrashing({ stalls, flows }: Watch, patienceMs: number): boolean {
  const all = [...stalls.values()]
  if (all.some((it) => isCrashing(it, patienceMs))) return false
  const hasChanged = flows.some(({ hasNewMembers }) => hasNewMembers)
  return all.some((it) => {
    const isStalled = it.unmovedMs >= patienceMs || !it.isCommitted
    const isSuspect = it.restarts > 0 || (hasChanged && isStalled)
    return isSuspect && readMsOf(it) < RETRYING_FACTOR * patienceMs
  })
}

/** The longest first. One with a pending offset waits for a transaction. */
function stallsWhere({ watch }: Case, isWanted: (stall: Stall) => boolean): Stall[] {
  return [...watch.stalls.values()]
    .filter((it) => !it.backlog.isPending && isWanted(it))
    .sort((a, b) => b.unmovedMs - a.unmovedMs)
}

export function standstill(given: Case): Finding[] {
  const crashing = crashLoop(given)
  return crashing.length > 0 ? crashing : overdue(given)
}

export function crashLoop(given: Case): Finding[] {
  const { watch, patienceMs, connection } = given
  const all = stallsWhere(given, (it) => isCrashing(it, patienceMs))
  // A partition without a commit may only hold old records, which the group never meant to read.
  const stalls = all.some((it) => it.isCommitted) ? all.filter((it) => it.isCommitted) : all
  const [first] = stalls
  if (first === undefined) return []
  const finding = { cause: 'standstill', isSettled: true, restarts: first.restarts } as const
  const away = watch.last.group.members.length === 0 ? 'It has no members at this moment. ' : ''
  const look = `${away}A consumer that fails on a record does this, and so does one that is too slow for its session. Look at the consumers' logs.`
  if (stalls.length > 1) {
    const reason = `its members keep leaving without a commit in ${stallNames(stalls)}`
    const advice = `${look} If they name a record that cannot be processed, stop the members and skip it with 'highwater group skip'.`
    return [{ ...finding, reason, advice }]
  }
  const place = placeOf(first)
  const [name, offset] = [partitionName(place), figure(place.offset)]
  return [
    {
      ...finding,
      reason: first.isCommitted
        ? `${name} has stood still at offset ${offset}, and the members that take it keep leaving`
        : `it has never committed in ${name}, which begins at offset ${offset}, and the members that take it keep leaving`,
      advice: `${look} Only if they name this record, and it cannot be processed, stop the members and skip it.${first.isCommitted ? '' : ` ${LOSS_AT_END}`}`,
      place,
      commands: readAndSkip(watch.last.group, place, connection),
    },
  ]
}

function overdue(given: Case): Finding[] {
  const { watch, patienceMs, connection } = given
  const { last, flows } = watch
  const stalls = stallsWhere(given, (it) => isOverdue(it, patienceMs))
  const [first, ...others] = stalls
  if (first === undefined) return []
  const isQueue = last.group.kind === 'share'
  const time = atLeast(patienceMs)
  const before = flows.findLast(({ atMs }) => last.atMs - atMs >= patienceMs) ?? flows[0]
  const othersMove = (flows.at(-1)?.done ?? 0) > (before?.done ?? 0)
  const guesses = 'paused, wait for another system, take very long for a record, or commit seldom'
  if (others.length > 0 && !othersMove) {
    const reason = `its members have ${isQueue ? 'finished' : 'committed'} nothing for ${time}`
    const advice = `Look at their logs: they may be ${guesses}.`
    return [{ cause: 'no-commits', reason, isSettled: true, advice }]
  }
  const { position, stableEnd, end, hasRecords } = first.backlog
  const place = placeOf(first)
  const member = last.group.members.find(({ memberId }) => memberId === first.reader?.memberId)
  const log = member ? `the log of ${member.clientId} on ${member.host}` : "the consumers' logs"
  const advice = [
    isQueue
      ? 'A member has not finished this record. The queue gives it up after its last allowed delivery.'
      : `Look at the record, and at ${log}. The consumer may be ${guesses}.`,
    ...(stableEnd < end && hasRecords === null
      ? [`The group may also wait for the open transaction at offset ${figure(stableEnd)}.`]
      : []),
    ...(end - position === 1 && hasRecords === null
      ? ['This offset could not be read, and may only be the marker of a transaction.']
      : []),
    ...(others.length > 0 ? [`Standing still too: ${stallNames(others)}.`] : []),
  ]
  return [
    {
      cause: 'standstill',
      reason: `${partitionName(place)} has stood still at offset ${figure(position)} for ${time}${othersMove ? ', while the group moves on' : ''}`,
      isSettled: true,
      advice: advice.join(' '),
      place,
      commands: [readCommand(place, connection)],
    },
  ]
}

/** The stalls that show neither sign. They are no problem, but explain why the lag does not fall. */
export function quietPartitions(given: Case): Finding[] {
  const quiet = stallsWhere(given, (it) => readMsOf(it) >= given.patienceMs)
  const busy = quiet.filter(({ isCommitted }) => isCommitted)
  if (busy.length > 0) {
    const reason = `it has committed nothing in ${stallNames(busy)} for ${atLeast(given.patienceMs)}, but may be at work`
    const advice =
      "Many clients commit only after all that they have fetched, and take one partition after the other. The consumers' logs tell whether they get on. kafkajs commits sooner with autoCommitInterval."
    return [{ cause: 'rare-commits', reason, isSettled: true, advice }]
  }
  if (quiet.length === 0) return []
  return [
    {
      cause: 'no-offset',
      reason: `it has never committed in ${stallNames(quiet)}`,
      isSettled: true,
      advice:
        "A consumer that starts at the end may commit only after the next record. One that starts at the beginning may still be at work on its first fetch, or fail on its first record: look at the consumers' logs.",
    },
  ]
}

/** It may have begun before the first look. And a sentence that counts seconds cannot be read. */
function atLeast(patienceMs: number): string {
  return `${formatAgo(patienceMs)} or more`
}

function placeOf({ backlog: { topic, partition, position } }: Stall): PartitionPosition {
  return { topic, partition, offset: position }
}

function stallNames(stalls: readonly Stall[]): string {
  return namesOf(stalls.map(({ backlog }) => backlog))
}

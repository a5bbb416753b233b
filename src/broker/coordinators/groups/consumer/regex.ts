/**
 * Finds the topics that match a member's regular expression, among the topics that the member may
 * describe. The member's heartbeat starts a search when topics have been created or deleted, or the
 * ACLs have changed. A long search runs in slices, between other requests.
 *
 * Rules: org.apache.kafka.coordinator.group.modern.consumer.TopicRegexResolver.
 */
import { compileRe2 } from '#foundation/base'
import { keyOf, valueOf } from '#kafka/coordinator-records'
import { recordTypes, RegexValue } from '#kafka/coordinator-records/consumer-groups'
import type { TopicsImage } from '#kafka/metadata'
import { excessOf } from '../epochs/heartbeat.ts'
import type { CallContext, GroupStep } from '../kind.ts'
import type { ConsumerGroup, Search } from './group.ts'
import { consumerGroup } from './stored.ts'
import { raiseGroupEpoch } from './target.ts'

/** The member whose permissions were used for the search may have left since, as in Apache Kafka. */
const REFRESH_MS = 10 * 60_000
/** About a millisecond, in steps of the matcher. */
const SLICE_STEPS = 60_000
const STEPS_PER_NAME = 10
const STEPS_PER_ACL_CHECK = 100

/** The names of all topics. The list stays the same object until a topic comes or goes. */
class TopicNames {
  #topics: TopicsImage | null = null
  #names: readonly string[] = []

  of(topics: TopicsImage): readonly string[] {
    if (topics === this.#topics) return this.#names
    const known = this.#names
    const names = Array.from(topics, ({ name }) => name)
    if (names.length !== known.length || names.some((name, index) => name !== known[index])) {
      this.#names = names
    }
    this.#topics = topics
    return this.#names
  }
}

/** Returns null if the regular expression is valid, otherwise what is wrong with it. */
export function regexProblem(regex: string): string | null {
  const pattern = compileRe2(regex)
  return pattern instanceof SyntaxError ? pattern.message : null
}

export function searchIfDue(
  step: GroupStep,
  group: ConsumerGroup,
  regex: string,
  { authorizeTopic }: CallContext,
): void {
  const last = group.searches.get(regex)
  if (regex === '' || last?.isRunning === true) return
  const { topics, acls, provenance } = step.config.image()
  const names = step.state.of(TopicNames).of(topics)
  const isSame = last?.names === names && last.acls === acls
  if (isSame && step.nowMs - last.beganAtMs < REFRESH_MS) return
  const pattern = last?.pattern ?? compileRe2(regex)
  // Apache Kafka has accepted one that is too large for us. It keeps the topics that it has.
  if (pattern instanceof SyntaxError) return
  const search: Search = {
    pattern,
    names,
    acls,
    beganAtMs: step.nowMs,
    isRunning: true,
    excess: null,
  }
  group.searches.set(regex, search)

  const { groupId } = group
  const found: string[] = []
  const slice = (next: GroupStep, from: number): void => {
    if (consumerGroup(next, groupId)?.searches.get(regex) !== search) return
    let index = from
    for (pattern.steps = 0; index < names.length && pattern.steps < SLICE_STEPS; index++) {
      const name = names[index] as string
      pattern.steps += STEPS_PER_NAME
      if (!pattern.matches(name)) continue
      if (authorizeTopic !== undefined) pattern.steps += STEPS_PER_ACL_CHECK
      if (authorizeTopic === undefined || authorizeTopic(name) === 0) found.push(name)
    }
    if (index < names.length) {
      const key = `regex/${groupId.length}/${groupId}/${regex}`
      return next.schedule(key, 0, (later) => slice(later, index))
    }
    search.isRunning = false
    search.excess = excessOf(found)
    if (search.excess === null) store(next, group, regex, found, provenance.offsetLast)
    else {
      const message = `A regular expression of group '${groupId}' matches ${search.excess}`
      next.note('warn', 'group.regex.refused', message, { group: groupId, regex })
    }
  }
  slice(step, 0)
}

function store(
  step: GroupStep,
  group: ConsumerGroup,
  regex: string,
  topics: string[],
  metadataOffset: number,
): void {
  const { groupId, epochs } = group
  const known = group.matches.get(regex)
  const isSame = topics.length === (known?.size ?? 0) && topics.every((name) => known?.has(name))
  if (isSame && known !== undefined) return
  const draft = { topics: topics.sort(), metadataOffset, timestampMs: step.nowMs }
  step.append({ key: keyOf(recordTypes.regex, groupId, regex), value: valueOf(RegexValue, draft) })
  const isTargetDue = epochs.groupEpoch > epochs.assignmentEpoch && !group.isAssigning
  if (!isSame && !isTargetDue) raiseGroupEpoch(step, group)
  // The next heartbeat searches again.
  step.afterAppend((_, errorCode) => errorCode !== 0 && group.searches.delete(regex))
}

/** OffsetFetch (9): how far groups have read. */
import { OffsetFetchRequest, OffsetFetchResponse } from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import { Pace } from '../connections/turns.ts'

type GroupAnswers = NonNullable<Draft<typeof OffsetFetchResponse>['groups']>

/** How many groups are answered before the request may yield. */
const GROUPS_AT_ONCE = 500

export const offsetFetch = defineHandler(OffsetFetchRequest, OffsetFetchResponse, {
  answersAtLength: true,
  async handle(broker, request, context) {
    // Use only the last entry for each group, because each may ask for all of its offsets.
    const groups = [...new Map(request.groups.map((group) => [group.groupId, group])).values()]
    if (groups.length <= GROUPS_AT_ONCE) {
      return broker.groups.fetchOffsets({ ...request, groups }, context)
    }
    const pace = new Pace(context.turns)
    const answers: GroupAnswers[number][] = []
    for (let from = 0; from < groups.length; from += GROUPS_AT_ONCE) {
      while (!pace.mayGoOn()) await pace.rest()
      const some = { ...request, groups: groups.slice(from, from + GROUPS_AT_ONCE) }
      const answer = await broker.groups.fetchOffsets(some, context)
      answers.push(...(answer.groups ?? []))
    }
    return { groups: answers }
  },
})

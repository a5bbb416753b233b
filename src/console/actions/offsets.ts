/** Moving a group's offsets in two steps. The second step commits exactly what the preview showed. */
import * as v from 'valibot'
import { checkError, partitionName } from '../../client/index.ts'
import { askCoordinator, committedOffsets, describeGroup } from '../../client/admin/index.ts'
import { commitOffsets, logEnds, outsider, resolveOffsets } from '../../client/offsets/index.ts'
import type { Changes, Questions } from '../contract/index.ts'
import { BadRequest, int32, natural, position, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { checkGroupsExist } from '../views/groups.ts'

export const planOffsets: Endpoint<Questions['planOffsets']> = {
  query: v.object({ group: v.string(), topic: v.string(), to: position }),
  async run({ client }, { group, topic: only, to }) {
    await checkGroupsExist(client)
    const all = await committedOffsets(client, group, null)
    const committed = all.filter(({ topic }) => only === '' || topic === only)
    if (committed.length === 0) {
      throw new BadRequest(`Cannot move offsets: group '${group}' has committed none`)
    }
    const ends = await logEnds(client, committed)
    const targets = await resolveOffsets(client, committed, to, ends)
    return committed.map(({ topic, partition, offset: current }) => {
      const name = partitionName({ topic, partition })
      const { start = 0, end = 0 } = ends.get(name) ?? {}
      const offset = Math.min(Math.max(targets.get(name) ?? start, start), end)
      return { topic, partition, current, offset }
    })
  },
}

const move = v.object({ topic: topicName, partition: int32, current: natural, offset: natural })

export const moveOffsets: Endpoint<Changes['moveOffsets']> = {
  query: v.object({ group: v.string(), moves: v.pipe(v.array(move), v.minLength(1)) }),
  async run({ client }, { group, moves }) {
    const action = `move the offsets of group '${group}'`
    const { members } = await describeGroup(client, group)
    if (members.length > 0) {
      const names = members.map(({ clientId, host }) => `${clientId} on ${host}`)
      throw new BadRequest(`Cannot ${action}: stop its members first: ${names.join(', ')}`)
    }
    const committed = await committedOffsets(client, group, moves)
    const now = new Map(committed.map((it) => [partitionName(it), it.offset]))
    if (moves.some((it) => now.get(partitionName(it)) !== it.current)) {
      throw new BadRequest(`Cannot ${action}: they changed after the preview; preview again`)
    }
    const results = await askCoordinator(client, group, (node) =>
      commitOffsets(node, outsider(group), moves),
    )
    for (const result of results)
      checkError(result.errorCode, `${action} in ${partitionName(result)}`)
    return { done: `Moved the offsets of group ${JSON.stringify(group)}` }
  },
}

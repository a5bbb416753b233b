/**
 * The endpoints that move a group's offset past one record, preview that skip, and delete a group.
 */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import { checkError } from '#client'
import * as admin from '#client/admin'
import * as groups from '#client/groups'
import type { Changes, MessageCalls } from '../contract/index.ts'
import { BadRequest, int32, natural, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { forceQuery } from '../core/owners.ts'
import { checkGroupsExist } from '../views/groups.ts'

const ofPartition = { group: v.string(), topic: topicName, partition: int32 }

/** Reveals the record's key. */
export const planSkip: Endpoint<MessageCalls['planSkip']> = {
  query: v.object(ofPartition),
  async run({ client }, { group, ...place }) {
    await checkGroupsExist(client)
    return groups.planSkip(client, group, place, null)
  },
}

export const skipRecord: Endpoint<Changes['skipRecord']> = {
  query: v.object({ ...ofPartition, offset: natural, ...forceQuery }),
  async run({ client }, { group, topic, partition, offset, force }) {
    await checkGroupsExist(client)
    if (!force)
      await admin.checkOwners(client, [
        { action: 'change the offsets of', group, places: [{ topic }] },
      ])
    let warning = ''
    await groups.skipRecord(
      client,
      await groups.planSkip(client, group, { topic, partition }, offset),
      (it) => (warning = `. ${it}`),
    )
    const record = `the record at offset ${offset} of ${partitionName(topic, partition)}`
    return { done: `Group ${JSON.stringify(group)} has skipped ${record}${warning}` }
  },
}

export const deleteGroup: Endpoint<Changes['deleteGroup']> = {
  query: v.object({ group: v.string(), ...forceQuery }),
  async run({ client }, { group, force }) {
    const action = `delete group '${group}'`
    await checkGroupsExist(client)
    const found = await admin.describeGroup(client, group)
    if (!force) await admin.checkOwners(client, [{ action: 'delete', group }])
    const obstacle = groups.whyNotNow(found)
    if (obstacle !== null) throw new BadRequest(`Cannot ${action}: ${obstacle}`)
    const { errorCode, errorMessage } = await admin.deleteGroup(client, group)
    checkError(errorCode, action, errorMessage)
    return { done: `Deleted group ${JSON.stringify(group)}` }
  },
}

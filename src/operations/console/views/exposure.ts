/**
 * The view of the records that are on no disk now, and of what a failure would cost. `highwater
 * cluster exposure` uses the same calculation.
 */
import * as v from 'valibot'
import {
  allDisksLost as lossOfAllDisks,
  EVERYTHING,
  exposureOf,
  forecast,
  NO_RACK,
  restoreAfterLoss,
  sumOf,
} from '#operations/doctor'
import type { Racks } from '#operations/doctor'
import type { Views } from '../contract/index.ts'
import { hasSettings, hiddenTexts, missingTexts } from '../core/cluster.ts'
import { firstOf, inOrder, int32, listQuery, matches } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

const TOPICS_SHOWN = 50

export const exposure: Endpoint<Views['exposure']> = {
  query: v.object({ ...listQuery, disks: v.nullable(v.pipe(int32, v.minValue(1))) }),
  everyMs: 1_000,
  async run({ cluster }, { search, limit, order, disks }) {
    const [{ racks, down }, topics, { first, second, missing, exposure: usual }] =
      await Promise.all([cluster.nodes.get(), cluster.topics.recent(), cluster.readings.get()])
    const partitions = disks === null ? usual : exposureOf(first, second, racks, disks, down)
    const { onNoDisk, onFewerDisks, lostWith } = sumOf(partitions)
    const exposed = partitions
      .filter((it) => it.onFewerDisks > 0 && matches(it.topic, search))
      .sort((a, b) => b.onNoDisk - a.onNoDisk)
    const ordered = inOrder(exposed, order, {
      topic: (it) => it.topic,
      partition: (it) => it.partition,
      watermark: (it) => it.highWatermark,
      'no-disk': (it) => it.onNoDisk,
      disks: (it) => it.disks,
      'few-disks': (it) => it.onFewerDisks,
    })
    const leaders = topics.flatMap((topic) => topic.partitions.map(({ leader }) => leader))
    return {
      onNoDisk,
      onFewerDisks,
      lostWith: domainsOf(racks).map((it) => ({
        ...it,
        records: 0,
        atWorst: 0,
        ...lostWith.get(it.domain),
      })),
      partitions: firstOf(ordered, limit),
      uncounted: leaders.filter((leader) => leader < 0 || missing.has(leader)).length,
      unknown: missingTexts(missing),
    }
  },
}

export const allDisksLost: Endpoint<Views['allDisksLost']> = {
  query: v.object({}),
  everyMs: 1_000,
  async run({ cluster }) {
    const { backup, unarchived } = await cluster.backup.get()
    return lossOfAllDisks(backup, unarchived)
  },
}

export const plug: Endpoint<Views['plug']> = {
  query: v.object({
    nodes: v.array(int32),
    kind: v.picklist(['process', 'power', 'disk']),
    order: listQuery.order,
  }),
  everyMs: 1_000,
  async run({ cluster }, { nodes, kind, order }) {
    const [{ racks, down }, topics, quorum, readings, saved] = await Promise.all([
      cluster.nodes.get(),
      cluster.topics.recent(),
      cluster.quorum.recent(),
      cluster.readings.get(),
      kind === 'disk' ? cluster.backup.get() : null,
    ])
    const { missing } = readings
    const now = {
      topics: topics.filter(hasSettings),
      racks,
      down,
      silent: new Set(missing.keys()),
      voters: quorum?.voters.map(({ id }) => id) ?? null,
      exposure: readings.exposure,
    }
    const outcomeOf = (ids: readonly number[]) => {
      const failed = new Set(ids)
      const restore = saved && restoreAfterLoss(saved.backup, saved.unarchived, failed)
      return {
        ...forecast(now, kind, failed, restore?.lacking),
        restore: restore?.sentence ?? null,
      }
    }
    const result = outcomeOf(nodes)
    const affected = inOrder(result.topics, order, {
      topic: (it) => it.topic,
      lost: (it) => (it.uncounted > 0 && it.records === 0 ? null : it.atWorst),
      unreadable: (it) => it.offline,
      unwritable: (it) => it.offline + it.readOnly,
    })
    return {
      ...result,
      hasTopics: topics.length > 0,
      topics: firstOf(affected, TOPICS_SHOWN),
      scenarios: domainsOf(racks).map((it) => ({ ...it, ...outcomeOf(it.nodes).total })),
      unknown: [...missingTexts(missing), ...hiddenTexts(topics)],
    }
  },
}

/** Each rack if there are several, then all nodes together. */
function domainsOf(racks: Racks): Array<{ domain: string; nodes: number[] }> {
  const byRack = Map.groupBy(racks.keys(), (id) => racks.get(id) ?? NO_RACK)
  const each = byRack.size < 2 ? [] : Array.from(byRack, ([domain, nodes]) => ({ domain, nodes }))
  return [...each, { domain: EVERYTHING, nodes: [...racks.keys()] }]
}

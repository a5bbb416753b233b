/** The logs of `highwater/log/replicated`. These views reveal no change, and no error's text. */
import * as v from 'valibot'
import type { Owner } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { describeLog, findLog, sizesOf, statusesOf } from '../../replicated/inspect/index.ts'
import type { LogStatus } from '../../replicated/inspect/index.ts'
import type { LogRow, LogViews } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import { inOrder, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Endpoints } from '../core/endpoint.ts'
import { ownersOf } from '../core/owners.ts'

/** The overview is often left open, so its cost must not grow with the number of logs. */
const CHECKED_MAX = 50
const WORST_FIRST = ['stopped', 'diverged', 'incomplete', 'unknown', 'ok', 'moved']

const BY_COLUMN = {
  log: (it: LogRow) => it.log,
  end: (it: LogRow) => it.end,
  size: (it: LogRow) => it.sizeBytes,
  lag: (it: LogRow) => it.readers && Math.max(0, ...it.readers.map(({ lag }) => lag)),
}

export const logViews: Endpoints<LogViews> = {
  // Each log takes several requests. So the list is cut by name, and sorted after that.
  logs: {
    query: v.object(listQuery),
    everyMs: 2_000,
    async run({ cluster, client }, { search, limit, order }) {
      const found = (await allLogs(cluster)).filter(({ name }) => matches(name, search))
      if (order === '-log') found.reverse()
      const rows = await rowsOf(client, found.slice(0, limit))
      rows.sort((a, b) => WORST_FIRST.indexOf(a.state) - WORST_FIRST.indexOf(b.state))
      return { rows: inOrder(rows, order, BY_COLUMN), total: found.length }
    },
  },
  log: {
    query: v.object({ log: topicName }),
    everyMs: 2_000,
    async run({ client }, { log }) {
      const owner = await findLog(client, log)
      const { changes: _, ...found } = await describeLog(client, owner, { from: null, count: 0 })
      return { ...found, ...withoutTexts(found) }
    },
  },
  stoppedLogs: {
    query: v.object({}),
    everyMs: 2_000,
    run: ({ cluster }) => cluster.share(5_000, findStopped).get(),
  },
}

async function findStopped(client: ClusterClient, cluster: Cluster) {
  const logs = await allLogs(cluster)
  const rows = await rowsOf(client, logs.slice(0, CHECKED_MAX))
  return {
    rows: rows.filter(({ state }) => state === 'stopped'),
    unchecked: logs.length - rows.filter(({ state }) => state !== 'unknown').length,
  }
}

async function allLogs(cluster: Cluster): Promise<Owner[]> {
  return (await ownersOf(cluster)).filter(({ kind }) => kind === 'log')
}

async function rowsOf(client: ClusterClient, logs: readonly Owner[]): Promise<LogRow[]> {
  if (logs.length === 0) return []
  const [statuses, sizes] = await Promise.all([statusesOf(client, logs), sizesOf(client, logs)])
  return statuses.map((it, index) => ({
    ...it,
    ...withoutTexts(it),
    sizeBytes: sizes[index] ?? null,
  }))
}

function withoutTexts({ stop, snapshotFailure }: LogStatus) {
  return { stop: withoutText(stop), snapshotFailure: withoutText(snapshotFailure) }
}

function withoutText(stop: LogStatus['stop']): LogRow['stop'] {
  return stop && { offset: stop.offset, code: stop.code, atMs: stop.atMs }
}

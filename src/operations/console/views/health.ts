/**
 * The endpoints for the cluster's health: the findings of `highwater doctor`, the topics that are
 * unavailable, and the state of each node. Also the view of the user's session.
 */
import * as v from 'valibot'
import { diskStateText } from '#foundation/base'
import { formatAddress } from '#client'
import type { ClusterClient } from '#client'
import { describeLogDirs } from '#client/admin'
import type { HttpNode } from '#client/http'
import { gatherCluster } from '#operations/doctor'
import type { NodeRow, PartitionService, Questions, Views } from '../contract/index.ts'
import { firstOf, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { findingsOf } from '../core/findings.ts'
import { serviceOf, servicesIn, stoppedGroups, worstOf } from '../core/service.ts'

/** Voters fetch at least twice a second. */
const VOTER_SILENT_MS = 10_000
const TOPICS_NAMED_MAX = 5

export const session: Endpoint<Views['session']> = {
  query: v.object({}),
  everyMs: 10_000,
  run: ({ cluster }) => Promise.resolve(cluster.setup.session),
}

/** The checks that open no log. */
export const findings: Endpoint<Views['findings']> = {
  query: v.object({}),
  run: ({ cluster }) => cluster.findings.recent(),
}

/** Apart from the findings, whose checks wait for a silent node several times. */
export const outage: Endpoint<Views['outage']> = {
  query: v.object({}),
  async run({ cluster }) {
    const [found, topics] = await Promise.all([cluster.nodes.get(), cluster.topics.recent()])
    const ownFirst = topics.toSorted((a, b) => Number(a.isInternal) - Number(b.isInternal))
    const byWorst = Map.groupBy(ownFirst, (it) => worstOf(serviceOf([it], found)))
    const named = (worst: PartitionService) =>
      firstOf(byWorst.get(worst)?.map(({ topic }) => topic) ?? [], TOPICS_NAMED_MAX)
    return {
      downNodes: [...found.down].sort((a, b) => a - b),
      lacksController: found.lacksController,
      stoppedGroups: stoppedGroups(topics, found),
      offline: named('offline'),
      endUnknown: named('endUnknown'),
      readOnly: named('readOnly'),
      unknown: named('writesUnknown'),
      working: named('underReplicated').total + named('whole').total,
    }
  },
}

export const service: Endpoint<Views['service']> = {
  query: v.object({ topics: v.array(topicName) }),
  everyMs: 1_000,
  run: async ({ cluster }, { topics }) => (await servicesIn(cluster))(topics),
}

/** All checks. They read every group and every log, so they run only on request. */
export const doctor: Endpoint<Questions['doctor']> = {
  query: v.object({}),
  run: async ({ cluster, client }) =>
    findingsOf(await gatherCluster(client, await cluster.routeAddresses())),
}

export const nodes: Endpoint<Views['nodes']> = {
  query: v.object({}),
  everyMs: 1_000,
  async run({ cluster, client }) {
    const [{ brokers, found, down }, topics, quorum] = await Promise.all([
      cluster.nodes.get(),
      cluster.topics.recent(),
      cluster.quorum.recent(),
    ])
    const led = Map.groupBy(
      topics.flatMap(({ partitions }) => partitions),
      ({ leader }) => leader,
    )
    const voters = quorum?.voters ?? []
    const rowOf = async (id: number): Promise<NodeRow> => {
      const broker = brokers.find((it) => it.id === id)
      const voter = voters.find((it) => it.id === id)
      const http = found.get(id)
      const isOwn = id === cluster.setup.session.nodeId
      const isHeard = broker !== undefined || (voter?.silentMs ?? Infinity) < VOTER_SILENT_MS
      const controller = quorum?.leaderId === id ? 'active controller' : 'controller'
      return {
        id,
        rack: broker?.rack ?? null,
        address: broker ? formatAddress(broker) : null,
        state: down.has(id) ? 'down' : isHeard ? 'up' : 'unknown',
        roles: [...(broker ? ['broker'] : []), ...(voter ? [controller] : [])],
        leads: down.has(id) ? 0 : (led.get(id)?.length ?? 0),
        version: http ? `${http.report.version}, Node.js ${http.report.nodeVersion}` : null,
        clockAheadMs: http ? (isOwn ? 0 : Math.round(http.clockAheadMs)) : null,
        logDirs: http ? await logDirsOf(client, http) : [],
      }
    }
    const ids = new Set([...brokers, ...voters].map(({ id }) => id))
    return Promise.all([...ids].sort((a, b) => a - b).map(rowOf))
  },
}

async function logDirsOf(client: ClusterClient, { report }: HttpNode): Promise<NodeRow['logDirs']> {
  // If the node has just died, its free space is shown as unknown.
  const volumes = await describeLogDirs(client, report.nodeId, []).catch(() => [])
  return report.logDirs.map(({ path, failure, flushes, disk }) => ({
    path,
    failure,
    stall:
      disk && disk.state !== 'ok'
        ? { isHanging: disk.state === 'hanging', text: diskStateText(disk) }
        : null,
    freeBytes: volumes.find((it) => it.path === path)?.usableBytes ?? null,
    flushes: flushes.count,
    flushSumMs: flushes.sumMs,
    flushedAtMs: flushes.lastAtMs,
  }))
}

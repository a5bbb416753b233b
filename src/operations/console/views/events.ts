/** The view that merges the events of all nodes into one list, the newest first. */
import * as v from 'valibot'
import type { NodeEvent } from '#kafka/http-reports'
import type { ClusterEvent, Views } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import { firstOf, inOrder, listQuery, matches } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

/** Every node reports an election. Equal reports of different nodes within this time are one event. */
const SAME_WITHIN_MS = 2_000
/** Other events are about the reporting node itself, so equal words mean different events. */
const ABOUT_THE_CLUSTER = /^(broker|partition|config)\./
/** The worst first. */
const LEVELS = ['error', 'warn', 'info', 'debug']

export const events: Endpoint<Views['events']> = {
  query: v.object(listQuery),
  everyMs: 1_000,
  async run({ cluster }, { search, limit, order }) {
    const { answers, missing } = await cluster.askAll<{ events: NodeEvent[] }>('/api/events')
    const reports = [...answers]
      .flatMap(([node, answer]) => answer.events.map((event) => ({ ...event, node })))
      .filter(({ event, message }) => matches(`${event} ${message}`, search))
      .sort((a, b) => a.atMs - b.atMs || a.node - b.node)
    const merged: ClusterEvent[] = []
    const latest = new Map<string, ClusterEvent>()
    for (const { atMs, level, event, message, node } of reports) {
      const same = latest.get(message)
      if (same && atMs - same.atMs < SAME_WITHIN_MS && !same.nodes.includes(node)) {
        same.nodes = [...same.nodes, node].sort((a, b) => a - b)
        continue
      }
      const first = { atMs, level, event, message, nodes: [node] }
      if (ABOUT_THE_CLUSTER.test(event)) latest.set(message, first)
      merged.push(first)
    }
    const ordered = inOrder(merged.toReversed(), order, {
      time: (it) => it.atMs,
      level: (it) => LEVELS.indexOf(it.level),
      kind: (it) => it.event,
      node: (it) => it.nodes[0],
    })
    return { ...firstOf(ordered, limit), unknown: missingTexts(missing) }
  },
}

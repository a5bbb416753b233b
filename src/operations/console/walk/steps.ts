/**
 * Orders the observed steps of one record on its way through the cluster. Pure.
 *
 * Nodes poll about once a millisecond, so they can notice a cause later than its effect. Every time
 * is therefore an upper bound, and a cause gets the time of its effect if that is earlier. Only
 * observed steps are listed.
 */
import type { Sightings } from '#broker/http'
import type { WalkSettings, WalkStep } from '../contract/index.ts'

/** All times are of `machineMs`. */
export interface Observations {
  readonly settings: WalkSettings
  readonly leader: number
  /** The replicas that were in sync the whole time. The commit has waited for these. */
  readonly inSync: Set<number>
  readonly nodes: Map<number, Sightings>
  readonly sentMs: number
  ackedMs?: number
  failedMs?: number
  readMs?: number
}

/** The order of steps that have the same time. */
const KINDS: ReadonlyArray<WalkStep['kind']> = [
  'sent',
  'appended',
  'copied',
  'flushed',
  'committed',
  'acked',
  'failed',
  'read',
]

export function stepsOf(seen: Observations): WalkStep[] {
  const { settings, leader, sentMs, ackedMs = Infinity, readMs = Infinity } = seen
  const steps: WalkStep[] = []
  const add = (
    kind: WalkStep['kind'],
    node: number,
    atMs = Infinity,
    ...effectsMs: number[]
  ): number => {
    const boundMs = Math.min(atMs, ...effectsMs)
    if (atMs < Infinity) steps.push({ kind, node, afterMs: Math.max(0, boundMs - sentMs) })
    return boundMs
  }
  add('sent', leader, sentMs)
  add('acked', leader, ackedMs)
  add('failed', leader, seen.failedMs)
  add('read', leader, readMs)
  const passedMs = Array.from(seen.nodes.values(), (it) => it.highWatermark ?? Infinity)
  const provenMs = settings.acks === 'all' ? ackedMs : Infinity
  const committedMs = add('committed', leader, Math.min(...passedMs, readMs, provenMs))
  const afterAppendMs = [ackedMs, committedMs]
  for (const [node, { logEnd, durableEnd }] of seen.nodes) {
    const awaitedMs = Math.min(
      seen.inSync.has(node) ? committedMs : Infinity,
      node === leader ? ackedMs : Infinity,
    )
    const flushedMs = add(
      'flushed',
      node,
      durableEnd,
      settings.flushBeforeAck ? awaitedMs : Infinity,
    )
    afterAppendMs.push(
      node === leader ? flushedMs : add('copied', node, logEnd, flushedMs, awaitedMs),
    )
  }
  add('appended', leader, seen.nodes.get(leader)?.logEnd, ...afterAppendMs)
  return steps.sort(
    (a, b) =>
      a.afterMs - b.afterMs || KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) || a.node - b.node,
  )
}

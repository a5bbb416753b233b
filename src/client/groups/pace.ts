/** Computes the rate at which records arrive, and the rate at which a group finishes them. Pure. */
import { counted, figure } from './finding.ts'
import type { Case, Finding } from './finding.ts'
import type { Observation } from './observe.ts'
import type { Flow } from './watch.ts'

/** Fewer commits may each end a batch of any length, so they give no rate. */
const COMMITS_MIN = 3
/** A look can miss a commit by a moment. So the lag must change by more than arrives in so many looks. */
const NOISE_LOOKS = 2

const TOO_SELDOM: Finding = {
  cause: 'rare-commits',
  reason: 'it moves, but commits too seldom to tell how fast',
  isSettled: true,
  advice: 'Watch it for longer.',
}

/**
 * The lag rises between two commits and falls with each. So the rates are taken between the commits
 * with the lowest lag in the first and in the last third of the looks.
 */
export function paceOf({ watch: { last, flows } }: Case): Finding[] {
  const isCommit = flows.map(({ done }, index) => done > (flows[index - 1]?.done ?? done))
  const commits = isCommit.filter(Boolean).length
  if (commits === 0) return []
  const lowestIn = (start: number, end: number): Flow | undefined =>
    flows
      .filter((_, index) => isCommit[index] && index >= start && index < end)
      .sort((a, b) => a.arrived - a.done - (b.arrived - b.done))[0]
  // The first look cannot show a commit, so the first third has one look more.
  const third = Math.ceil(flows.length / 3)
  const from = lowestIn(0, third + 1)
  const to = lowestIn(Math.max(flows.length - third, third + 1), flows.length)
  if (commits < COMMITS_MIN || from === undefined || to === undefined) return [TOO_SELDOM]
  const perSecond = (count: number): number =>
    Number(((1_000 * count) / (to.atMs - from.atMs)).toPrecision(3))
  const rates = { in: perSecond(to.arrived - from.arrived), out: perSecond(to.done - from.done) }
  const text = (rate: number): string =>
    rate < 100 ? String(Number(rate.toPrecision(2))) : figure(rate)
  const figures = `${text(rates.in)} records a second arrive, and it finishes ${text(rates.out)} a second`
  const finding = { isSettled: true, rates, advice: '' }
  const noise = NOISE_LOOKS / (flows.indexOf(to) - flows.indexOf(from))
  if (rates.out > rates.in * (1 + noise))
    return [{ ...finding, cause: 'catching-up', reason: `it is catching up, as ${figures}` }]
  if (rates.out >= rates.in * (1 - noise)) return [{ ...finding, cause: 'steady', reason: figures }]
  const reason = `it is too slow, as ${figures}`
  return [{ ...finding, cause: 'too-slow', reason, advice: speedAdvice(last) }]
}

function speedAdvice({ group: { kind, members }, partitions }: Observation): string {
  if (kind === 'share') return 'Add consumers: a queue can have more of them than partitions.'
  const now = `It has ${counted(members.length, 'member')} for ${counted(partitions.length, 'partition')}.`
  return members.length < partitions.length
    ? `${now} Add consumers, up to one for each partition.`
    : `${now} Make the consumers faster, or add partitions and consumers.`
}

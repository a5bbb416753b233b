/** The tables of the case `calls`: on one node, on the volume, and on three nodes. */
import { table } from '../../tools/reference/markdown.ts'
import { BATCH_LOADS, CALL_LOADS, TUNINGS } from '../calls/loads.ts'
import type { Tuning } from '../calls/loads.ts'
import { BEST_RUN_NOTE, MEDIAN_NOTE, runsOf, sortedRuns } from './headlines.ts'
import { numberText, ratioOf, ratioText } from './numbers.ts'
import type { Results } from './results.ts'
import { both, KAFKA } from './selection.ts'

const SETUPS = {
  calls: `Highwater answers after the flush to disk, and ${KAFKA} before it.`,
  'calls-volume': `One node runs on the **simulated** volume. Highwater waits for it, and ${KAFKA} does not.`,
  'calls-3': `Both keep three replicas. Highwater also flushes transactions, and ${KAFKA} flushes nothing.`,
}
const NOTES = {
  '†': BEST_RUN_NOTE,
  '‡': `‡ ${KAFKA} was not warm in at least one run, so the ratio may favour Highwater.`,
}

/** Empty without a result. Throws if it lacks a figure. */
export function callsParagraphs(results: Results, name: keyof typeof SETUPS): string[] {
  if (!results.has(name)) return []
  const calls = CALL_LOADS.map(({ name: load, title }) => [
    title,
    ...TUNINGS.flatMap((settings) => cellsOf(results, name, load, settings)),
  ])
  const batches = (name === 'calls-3' ? [] : BATCH_LOADS).map(({ name: load, title }) => [
    `${title}, records/s`,
    ...cellsOf(results, name, load, 'default'),
    '',
    '',
    '',
  ])
  results.check()
  const head = TUNINGS.flatMap((settings) => [`${settings}: Highwater`, KAFKA, 'ratio (range)'])
  const text = table(['calls/s', ...head], [...calls, ...batches])
  return [
    `${SETUPS[name]} [The method](#method) has the tuned settings. ${MEDIAN_NOTE}`,
    text,
    ...Object.entries(NOTES).flatMap(([mark, note]) => (text.includes(mark) ? [note] : [])),
  ]
}

function cellsOf(results: Results, name: string, load: string, settings: Tuning): string[] {
  const { pairs, isUnsteady } = sortedRuns(results, {
    case: name,
    unit: 'calls/s',
    pairOf: (all, run) => both(all, run, { load, settings }, 'a second'),
  })
  const isWarm = runsOf(name).every(
    (run) => results.rows(run, { load, settings, server: KAFKA, warm: /^yes/ }).length > 0,
  )
  const [from, ratio, to] = pairs.map((pair) => ratioText(ratioOf(pair)))
  return [
    numberText(pairs[1].ours),
    `${numberText(pairs[1].theirs)}${isUnsteady ? ' †' : ''}${isWarm ? '' : ' ‡'}`,
    `${ratio} (${from} to ${to})`,
  ]
}

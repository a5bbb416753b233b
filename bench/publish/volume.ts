/** The tables of the case `volume`. Each row is the one of three runs that has the median ratio. */
import { table } from '../../tools/reference/markdown.ts'
import { MEDIAN_NOTE, runsOf } from './headlines.ts'
import { numberText, ratioText } from './numbers.ts'
import type { Results } from './results.ts'
import { KAFKA, QUEUES } from './selection.ts'

const SIMULATED =
  'The volume is **simulated**: ext4 on a device that takes 1 ms for each operation, and allows 3,000 operations and 125 MB a second. All sides flush before they confirm.'
const SQLITE =
  'node:sqlite calls `fsync`, which takes several operations here. A build of SQLite that calls `fdatasync` needs one, as Highwater does.'
const NEIGHBOUR = `The neighbour writes one record at a time to a topic of its own. Highwater's commit journal grows as the 32 writers begin. ${KAFKA} has \`flush.messages=1\`, which is not its default, and may not be fully warm.`

/** Empty without a result. Throws if it lacks a figure. */
export function volumeParagraphs(results: Results): string[] {
  if (!results.has('volume')) return []
  const tableOf = (load: string, title: string, peers: readonly string[]): string => {
    const columns = ['Highwater', ...peers]
    const rows = results
      .rows('volume', { load })
      .map(({ figure }) => rowOf(results, load, String(figure), columns))
    return table([title, ...columns, 'ratio (range)'], rows)
  }
  const paragraphs = [
    `${SIMULATED} ${MEDIAN_NOTE} The ratio is to the better peer.`,
    tableOf('embedded', 'embedded', ['node:sqlite', 'SQLite with fdatasync']),
    SQLITE,
    tableOf('node', 'one node', [KAFKA]),
    NEIGHBOUR,
    tableOf('queue', 'the job queue', QUEUES.slice(1)),
  ]
  results.check()
  return paragraphs
}

function rowOf(results: Results, load: string, figure: string, columns: readonly string[]) {
  const runs = runsOf('volume').map((run) => {
    const values = columns.map((column) => results.figure(run, { load, figure }, column))
    const [ours = NaN, ...peers] = values
    const best = figure.endsWith('/s') ? Math.max(...peers) : Math.min(...peers)
    return { values, ratio: ours / best }
  })
  runs.sort((a, b) => a.ratio - b.ratio)
  const [from, ratio, to] = runs.map((run) => ratioText(run.ratio))
  return [figure, ...(runs[1]?.values ?? []).map(numberText), `${ratio} (${from} to ${to})`]
}

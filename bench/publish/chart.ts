/** The chart of docs/benchmarks.md: for each load, a bar for speed and one for CPU, as ratios to Apache Kafka. */
import { ratioOf, ratioText } from './numbers.ts'
import type { LimitLoad, Pair } from './selection.ts'

export const CHART_TITLE =
  'Bar chart of rate and CPU for a record: Highwater divided by Apache Kafka.'

const WIDTH = 820
const MARGIN = 16
const HEAD_HEIGHT = 56
const ROW_HEIGHT = 28
const BAR_HEIGHT = 16

/** It has its own background, so it stays readable if the page's theme is not the system's. */
const STYLE = `
svg { --back: #fff; --text: #1f2328; --quiet: #59636e; --better: #0969da; --worse: #bc4c00 }
@media (prefers-color-scheme: dark) {
  svg { --back: #0d1117; --text: #f0f6fc; --quiet: #9198a1; --better: #4493f8; --worse: #f0883e }
}
text { font: 13px system-ui, sans-serif; fill: var(--text) }
line { stroke: var(--quiet); stroke-dasharray: 3 3 }
.back { fill: var(--back) }
.title { font-weight: 600 }
.quiet { font-size: 11px; fill: var(--quiet) }
.value { stroke: var(--back); stroke-width: 5px; paint-order: stroke }
.better { fill: var(--better) }
.worse { fill: var(--worse) }
`

interface Panel {
  readonly title: string
  readonly better: 'longer' | 'shorter'
  readonly x: number
  /** Of the longest bar. */
  readonly width: number
  readonly pairOf: (load: LimitLoad) => Pair
}

const PANELS: readonly Panel[] = [
  { title: 'Records a second', better: 'longer', x: 340, width: 200, pairOf: ({ rate }) => rate },
  { title: 'CPU for a record', better: 'shorter', x: 610, width: 160, pairOf: ({ cpu }) => cpu },
]

export function chart(loads: readonly LimitLoad[]): string {
  const height = topOf(loads.length) + 2 * MARGIN
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${CHART_TITLE}</title>`,
    `<desc>${loads.map(inWords).join(' ')}</desc>`,
    `<style>${STYLE}</style>`,
    `<rect class="back" width="${WIDTH}" height="${height}" rx="6"/>`,
    text('title', MARGIN, 26, 'One node: Highwater divided by Apache Kafka'),
    ...loads.map(({ title }, index) => text('label', MARGIN, topOf(index) + 19, title)),
    ...PANELS.flatMap((it) => panel(it, loads)),
    '</svg>\n',
  ].join('\n')
}

function panel({ title, better, x, width, pairOf }: Panel, loads: readonly LimitLoad[]): string[] {
  const bars = loads.map((load, index) => ({ ratio: ratioOf(pairOf(load)), y: topOf(index) + 6 }))
  const largest = Math.max(1, ...bars.map(({ ratio }) => ratio))
  const lengthOf = (ratio: number): number => Math.round((width * ratio) / largest)
  const [one, bottom] = [x + lengthOf(1), topOf(loads.length)]
  return [
    text('title', x, 26, title),
    text('quiet', x, 42, `${better} is better`),
    `<line x1="${one}" x2="${one}" y1="${HEAD_HEIGHT}" y2="${bottom}"/>`,
    text('quiet', one - 3, bottom + 14, '1'),
    ...bars.flatMap(({ ratio, y }) => {
      const isBetter = better === 'longer' ? ratio >= 1 : ratio <= 1
      return [
        `<rect class="${isBetter ? 'better' : 'worse'}" x="${x}" y="${y}" width="${lengthOf(ratio)}" height="${BAR_HEIGHT}"/>`,
        text('value', x + lengthOf(ratio) + 6, y + 13, ratioText(ratio)),
      ]
    }),
  ]
}

function topOf(rowIndex: number): number {
  return HEAD_HEIGHT + rowIndex * ROW_HEIGHT
}

function text(kind: string, x: number, y: number, content: string): string {
  return `<text class="${kind}" x="${x}" y="${y}">${content}</text>`
}

function inWords({ title, rate, cpu }: LimitLoad): string {
  return `${title}: ${ratioText(ratioOf(rate))} times the rate, at ${ratioText(ratioOf(cpu))} times the CPU.`
}

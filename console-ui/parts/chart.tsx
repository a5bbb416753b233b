/** A figure over time, as a line of steps. Where a node's part is missing, the line is dotted. */
import { number } from '../state/format.ts'
import type { Sample } from '../state/history.ts'
import { Table } from './table.tsx'
import { Time } from './text.tsx'

function highest(samples: readonly Sample[]): number {
  return Math.max(0, ...samples.map(({ value }) => value ?? 0))
}

export function Line({ samples, format = number }: Pick<Props, 'samples' | 'format'>) {
  const top = highest(samples)
  const startMs = samples[0]?.atMs ?? 0
  const lastMs = samples.at(-1)?.atMs ?? 0
  const endMs = lastMs + Math.max(1_000, lastMs - (samples.at(-2)?.atMs ?? lastMs))
  const x = (atMs: number): number => (100 * (atMs - startMs)) / (endMs - startMs)
  const path = (isPartial?: true) => {
    const isIn = (it?: Sample): boolean =>
      typeof it?.value === 'number' && it.isPartial === isPartial
    const steps = samples.map((it, index) => {
      if (!isIn(it)) return ''
      const y = 100 - (100 * (it.value ?? 0)) / (top || 1)
      return `${isIn(samples[index - 1]) ? 'L' : 'M'}${x(it.atMs)} ${y}H${x(samples[index + 1]?.atMs ?? endMs)}`
    })
    return (
      <path class={isPartial && 'partial'} d={steps.join('')} vector-effect="non-scaling-stroke" />
    )
  }
  return (
    <svg
      class="line"
      viewBox="0 0 100 100"
      preserveAspectRatio="none"
      role="img"
      aria-label={`Highest value: ${highestText(samples, format)}`}
    >
      {path()}
      {path(true)}
    </svg>
  )
}

interface Props {
  title: string
  samples: readonly Sample[]
  /** What the values count. */
  unit?: string
  format?: (value: number | null) => string
}

export function Chart({ title, samples, unit = 'Records', format = number }: Props) {
  const textOf = (it?: Sample): string =>
    format(it?.value ?? null) + (it?.isPartial ? ' or more' : '')
  const changes = samples.filter(
    (it, index) => index === 0 || textOf(it) !== textOf(samples[index - 1]),
  )
  return (
    <section class="chart">
      <h2>{title}</h2>
      <div class="axis">highest: {highestText(samples, format)}</div>
      <Line samples={samples} format={format} />
      <div class="axis">
        <Time ms={samples[0]?.atMs ?? -1} />
        <span>now: {textOf(samples.at(-1))}</span>
      </div>
      <details>
        <summary class="soft">As a table</summary>
        <Table
          label={title}
          rows={changes.toReversed()}
          columns={[
            ['Since', (it) => <Time ms={it.atMs} />],
            [unit, textOf, 'number'],
          ]}
        />
      </details>
    </section>
  )
}

function highestText(samples: readonly Sample[], format: NonNullable<Props['format']>): string {
  return format(samples.some(({ value }) => value !== null) ? highest(samples) : null)
}

/** A figure over time, as a line of steps. */
import { number } from '../state/format.ts'
import type { Sample } from '../state/history.ts'
import { Table } from './table.tsx'
import { Time } from './text.tsx'

function highest(samples: readonly Sample[]): number {
  return Math.max(0, ...samples.map(({ value }) => value ?? 0))
}

export function Line({ samples }: { samples: readonly Sample[] }) {
  const top = highest(samples)
  const startMs = samples[0]?.atMs ?? 0
  const endMs = (samples.at(-1)?.atMs ?? 0) + 1_000
  const x = (atMs: number): number => (100 * (atMs - startMs)) / (endMs - startMs)
  const path = samples.map(({ atMs, value }, index) => {
    if (value === null) return ''
    const command = (samples[index - 1]?.value ?? null) === null ? 'M' : 'L'
    return `${command}${x(atMs)} ${100 - (100 * value) / (top || 1)}H${x(samples[index + 1]?.atMs ?? endMs)}`
  })
  return (
    <svg
      class="line"
      viewBox="0 0 100 100"
      preserveAspectRatio="none"
      role="img"
      aria-label={`Highest value: ${number(top)}`}
    >
      <path d={path.join('')} vector-effect="non-scaling-stroke" />
    </svg>
  )
}

export function Chart({ title, samples }: { title: string; samples: readonly Sample[] }) {
  const changes = samples.filter(({ value }, index) => value !== samples[index - 1]?.value)
  return (
    <section class="chart">
      <h2>{title}</h2>
      <div class="axis">highest: {number(highest(samples))}</div>
      <Line samples={samples} />
      <div class="axis">
        <Time ms={samples[0]?.atMs ?? -1} />
        <span>now: {number(samples.at(-1)?.value ?? null)}</span>
      </div>
      <details>
        <summary class="soft">As a table</summary>
        <Table
          label={title}
          rows={changes.toReversed()}
          columns={[
            ['Since', (it) => <Time ms={it.atMs} />],
            ['Records', (it) => number(it.value), 'number'],
          ]}
        />
      </details>
    </section>
  )
}

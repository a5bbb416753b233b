/** Charts that hold the last hour when the page opens, from the history in the nodes. */
import type { Gaps } from '../state/contract.ts'
import { size } from '../state/format.ts'
import type { Sample } from '../state/history.ts'
import { useLive } from '../state/live.ts'
import { Chart } from './chart.tsx'
import { Loaded, Problem, Time } from './text.tsx'

const DOTTED = { reason: "A dotted line lacks a node's part" }

/** Records and bytes of a topic, of a node, or with neither of the cluster. */
export function TrafficCharts({ topic, node }: { topic?: string; node?: number }) {
  return (
    <Loaded live={useLive('traffic', { topic: topic ?? null, node: node ?? null })}>
      {({ recordsIn, bytesIn, bytesOut, gaps }) => (
        <>
          <div class="columns">
            <Chart title="Records in, per second" samples={recordsIn} />
            <Chart title="Bytes in, per second" samples={bytesIn} unit="Bytes" format={size} />
            <Chart title="Bytes out, per second" samples={bytesOut} unit="Bytes" format={size} />
          </div>
          {recordsIn.length + gaps.length === 0 && (
            <p class="soft">The first sample comes within 15 s of a node's start.</p>
          )}
          <GapNotes
            gaps={[...bytesIn, ...bytesOut].some((it) => it.isPartial) ? [DOTTED, ...gaps] : gaps}
          />
        </>
      )}
    </Loaded>
  )
}

/** Only the records of a topic. */
export function RecordsChart({ topic, title, unit }: Record<'topic' | 'title' | 'unit', string>) {
  return (
    <Loaded live={useLive('traffic', { topic, node: null })}>
      {({ recordsIn, gaps }) => (
        <>
          <Chart title={title} samples={recordsIn} unit={unit} />
          <GapNotes gaps={recordsIn.some((it) => it.isPartial) ? [DOTTED, ...gaps] : gaps} />
        </>
      )}
    </Loaded>
  )
}

/** A consumer group's lag: what the nodes remember, and after it `samples`, which the page has taken. */
export function LagChart({ group, samples }: { group: string; samples: readonly Sample[] }) {
  const { value, error } = useLive('pastLag', { group })
  const past = value?.lag ?? []
  const lastMs = past.at(-1)?.atMs ?? 0
  const own = samples.filter(({ atMs }) => atMs > lastMs)
  return (
    <div aria-busy={!value && !error}>
      <Chart title="Lag" samples={[...past, ...own]} />
      <Problem text={error} />
      <GapNotes gaps={value?.gaps ?? []} />
    </div>
  )
}

function GapNotes({ gaps }: { gaps: Gaps }) {
  return gaps.length === 0 ? null : (
    <p class="soft">
      {gaps.map(({ reason, atMs }) => [reason, atMs && [' ', <Time ms={atMs} />], '. '])}
    </p>
  )
}

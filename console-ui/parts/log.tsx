/** The marks that every picture of a log uses. Old records are on the left. */
import type { Replica, Survival } from '../state/contract.ts'
import { Table } from './table.tsx'
import { Mark } from './text.tsx'

const STATE_TONES = {
  leader: 'calm',
  'in sync': 'calm',
  'out of sync': 'warn',
  down: 'bad',
} as const
const VERDICT_TONES = { kept: 'calm', unknown: 'warn', 'may lose': 'warn', lost: 'bad' } as const

export function ReplicaState({ state }: Pick<Replica, 'state'>) {
  return (
    <Mark tone={STATE_TONES[state]}>{state === 'leader' ? <strong>leader</strong> : state}</Mark>
  )
}

export function Verdict({ verdict }: Pick<Survival, 'verdict'>) {
  return (
    <Mark tone={VERDICT_TONES[verdict]}>{verdict === 'may lose' ? 'may be lost' : verdict}</Mark>
  )
}

export function SurvivalTable({ rows }: { rows: readonly Survival[] }) {
  return (
    <Table
      label="What a record survives"
      rows={rows}
      columns={[
        ['Failure', (it) => it.title],
        ['The record', (it) => <Verdict verdict={it.verdict} />, 'word'],
        ['Why', (it) => it.sentence],
      ]}
    />
  )
}

export function Legend() {
  return (
    <ul class="legend">
      <li>
        <i class="disk" />
        on disk
      </li>
      <li>
        <i class="cache" />
        only in memory (page cache)
      </li>
      <li>
        <i class="cache uncommitted" />
        grey: not committed yet
      </li>
      <li>
        <i class="watermark" />
        high watermark: consumers read up to here
      </li>
    </ul>
  )
}

interface BarProps {
  replica: Replica
  logStart: number
  highWatermark: number
  /** The bar shows `span` offsets and ends at `end`. */
  end: number
  span: number
}

/** The table around it has the same figures as text. */
export function ReplicaBar({ replica, logStart, highWatermark, end, span }: BarProps) {
  const percent = (offset: number): number =>
    100 * Math.max(0, 1 - (end - Math.max(offset, logStart)) / span)
  const logEnd = replica.logEnd ?? 0
  const durableEnd = replica.durableEnd ?? 0
  const stretches = [
    ['disk', logStart, Math.min(durableEnd, highWatermark)],
    ['disk uncommitted', highWatermark, durableEnd],
    ['cache', durableEnd, Math.min(logEnd, highWatermark)],
    ['cache uncommitted', Math.max(durableEnd, highWatermark), logEnd],
    ['missing', logEnd, end],
  ] as const
  return (
    <div class="bar" aria-hidden="true">
      {stretches.map(
        ([kind, from, to]) =>
          from < to && (
            <div
              class={kind}
              style={{ left: `${percent(from)}%`, right: `${100 - percent(to)}%` }}
            />
          ),
      )}
      <div class="watermark" style={{ left: `${percent(highWatermark)}%` }} />
    </div>
  )
}

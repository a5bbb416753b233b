/** The newest records of the walk's partition, in the memory and on the disk of each node. */
import { Legend, ReplicaState } from '../parts/log.tsx'
import type { PartitionReplicas, Replica, WalkedRecord, WalkStep } from '../state/contract.ts'
import { number } from '../state/format.ts'

const CELLS = 6
const NODE_HEIGHT_REM = 5.3

interface Props {
  partition: PartitionReplicas
  record: WalkedRecord | null
  /** The steps that have happened at the moment shown. */
  steps: readonly WalkStep[]
  /** The step that is replayed; undefined in the live picture. */
  current: WalkStep | undefined
}

export function Picture(props: Props) {
  const { partition, record } = props
  const { replicas, highWatermark } = partition
  const newest = Math.max(record?.offset ?? 0, ...replicas.map(({ logEnd }) => (logEnd ?? 0) - 1))
  const first = Math.max(0, newest + 2 - CELLS)
  const left = `${(100 * Math.max(0, (highWatermark ?? 0) - first)) / CELLS}%`
  return (
    <>
      <Actors {...props} />
      {replicas.map((replica) => (
        <div key={replica.node} class="node" role="group" aria-label={`Node ${replica.node}`}>
          <div>
            <strong>Node {replica.node}</strong>
            <div>
              <ReplicaState state={replica.state} />
            </div>
          </div>
          <Layer {...props} replica={replica} first={first} left={left} isDisk={false} />
          <Layer {...props} replica={replica} first={first} left={left} isDisk />
        </div>
      ))}
      <div class="watermark-label">
        <div>
          <span style={{ left }}>{highWatermark !== null && 'high watermark'}</span>
        </div>
      </div>
      <Legend />
    </>
  )
}

function Actors({ record, steps, current }: Props) {
  const did = (kind: WalkStep['kind']): boolean => steps.some((step) => step.kind === kind)
  const active = (...kinds: string[]): string =>
    kinds.includes(current?.kind ?? '') ? 'active' : ''
  const name = `record ${number(record?.offset ?? 0)}`
  const producer = (): string => {
    if (record === null) return 'has sent nothing yet'
    if (did('failed')) return 'got an error'
    if (did('acked')) return `has the ack for ${name}`
    return record.settings.acks === '0'
      ? `sent ${name}, expects no ack`
      : `sent ${name}, waits for the ack`
  }
  return (
    <div class="actors">
      <div class={active('sent', 'acked', 'failed')}>
        <strong>Producer</strong> {producer()}
      </div>
      <div class={active('read')}>
        <strong>Consumer</strong> {did('read') ? `has read ${name}` : 'waits for a record'}
      </div>
    </div>
  )
}

/** One row of cells: a node's page cache, or its disk. */
function Layer({
  partition,
  record,
  current,
  replica,
  first,
  left,
  isDisk,
}: Props & { replica: Replica; first: number; left: string; isDisk: boolean }) {
  const { replicas, highWatermark } = partition
  const end = isDisk ? replica.durableEnd : replica.logEnd
  const arrivals = isDisk ? ['flushed'] : ['appended', 'copied']
  const arrives = current?.node === replica.node && arrivals.includes(current.kind)
  // A copy flies in from the leader's row. Everything else comes from just above.
  const rowsToLeader =
    replicas.findIndex(({ state }) => state === 'leader') - replicas.indexOf(replica)
  const fromRem = current?.kind === 'copied' ? rowsToLeader * NODE_HEIGHT_REM : -2
  const cell = (offset: number) => {
    if (offset >= (end ?? 0) || offset < (partition.logStart ?? 0))
      return (
        <div key={offset} class="cell soft">
          {end === null && '?'}
        </div>
      )
    const classes = [
      'cell held',
      isDisk ? 'disk' : offset >= (replica.durableEnd ?? 0) && 'cache',
      offset >= (highWatermark ?? Infinity) && 'uncommitted',
      offset === record?.offset && (arrives ? 'walker arrives' : 'walker'),
    ]
    return (
      <div key={offset} class={classes.filter(Boolean).join(' ')}>
        <span>{offset}</span>
      </div>
    )
  }
  const summary =
    end === null ? 'unknown' : end === 0 ? 'no records' : `up to record ${number(end - 1)}`
  return (
    <>
      <span class="soft">{isDisk ? 'disk' : 'page cache'}</span>
      <div class="cells" role="img" aria-label={summary} style={{ '--from': `${fromRem}rem` }}>
        {Array.from({ length: CELLS }, (_, index) => cell(first + index))}
        {highWatermark !== null && <div class="watermark" style={{ left }} />}
      </div>
      <span class="soft end" aria-hidden="true">
        {summary}
      </span>
    </>
  )
}

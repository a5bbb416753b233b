/** One live bar for each replica of a topic. */
import { useRef } from 'preact/hooks'
import { FlushButton } from '../parts/actions.tsx'
import { Search } from '../parts/controls.tsx'
import { TrafficCharts } from '../parts/last-hour.tsx'
import { Legend, ReplicaBar, ReplicaState, Verdict } from '../parts/log.tsx'
import { ServiceMark, serviceTone } from '../parts/service.tsx'
import { More, Table } from '../parts/table.tsx'
import { Current, Lead, Loaded } from '../parts/text.tsx'
import type { OfTopic } from '../parts/topic-frame.tsx'
import type { PartitionReplicas, Replica, TopicReplicas } from '../state/contract.ts'
import { number } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, useListQuery } from '../state/route.ts'
import { serviceSentence } from '../state/service.ts'

type Partitions = TopicReplicas['partitions']['rows']
type Row = Partitions[number] & { replica: Replica }

export function Replicas({ topic }: OfTopic) {
  return (
    <Loaded live={useLive('replicas', { ...useListQuery(), topic })} title="Replicas" keepsFrame>
      {({ minInSync, flushBeforeAck, survival, service, partitions }) => (
        <>
          <Lead
            title={serviceSentence(service) || ackSentence(flushBeforeAck)}
            tone={serviceTone(service)}
          >
            <p>
              At least {minInSync} must be in sync for acks=all. What becomes of a record that was
              just acknowledged:
            </p>
            <ul class="legend">
              {survival.map((it) => (
                <li title={it.sentence}>
                  {it.title}:{' '}
                  <strong>
                    <Verdict verdict={it.verdict} />
                  </strong>
                </li>
              ))}
            </ul>
          </Lead>
          <div class="controls">
            <Search label="Find partition" />
            <FlushButton topic={topic} />
          </div>
          <Legend />
          <Current>
            <Bars topic={topic} partitions={partitions.rows} />
            <More total={partitions.total} />
          </Current>
          <p class="soft">
            Each figure is the offset of the first record that is not included. The log end counts
            what a node has, the durable end what is on its disk, the high watermark what is
            committed. Dots mark what a node lacks or does not report.
          </p>
          <TrafficCharts topic={topic} />
        </>
      )}
    </Loaded>
  )
}

function ackSentence(flushBeforeAck: boolean): string {
  return `acks=all is answered when every replica in sync has the record ${flushBeforeAck ? 'on disk' : 'in memory'}.`
}

function endOf({ replicas, highWatermark }: PartitionReplicas): number {
  return Math.max(highWatermark ?? 0, ...replicas.map(({ logEnd }) => logEnd ?? 0))
}

/** One scale for all bars, wide enough for all that is not flushed. It only grows, so that the bars do not jump. */
function useSpan(rows: readonly Row[]): number {
  const span = useRef(10)
  for (const row of rows) {
    const { state, durableEnd } = row.replica
    if (durableEnd === null || state === 'out of sync') continue
    while (span.current < 1.2 * (endOf(row) - durableEnd)) span.current *= 2
  }
  return span.current
}

function Bars({ topic, partitions }: OfTopic & { partitions: Partitions }) {
  const rows = partitions.flatMap((it) => it.replicas.map((replica) => ({ ...it, replica })))
  const span = useSpan(rows)
  const isFirst = (row: Row): boolean => row.replica === row.replicas[0]
  const bar = (row: Row) => {
    const { replica, logStart, highWatermark } = row
    const behind = endOf(row) - (replica.logEnd ?? Infinity)
    if (highWatermark === null) return <span class="soft">no leader answers</span>
    if (behind > span) return `${number(behind)} behind`
    if (endOf(row) === logStart) return <span class="soft">empty</span>
    return (
      <ReplicaBar
        replica={replica}
        logStart={logStart ?? 0}
        highWatermark={highWatermark}
        end={endOf(row)}
        span={span}
      />
    )
  }
  return (
    <Table
      label="Replicas"
      rows={rows}
      keyOf={(it) => `${it.partition} ${it.replica.node}`}
      classOf={(it) => (it.replica === it.replicas.at(-1) ? '' : 'continued')}
      empty="No partition has that number."
      columns={[
        [
          'Partition',
          (it) => <span class={isFirst(it) ? 'mono' : 'unseen'}>{it.partition}</span>,
          undefined,
          'partition',
        ],
        partitions.some(({ service }) =>
          ['offline', 'endUnknown', 'readOnly'].includes(service),
        ) && ['Reads and writes', (it) => isFirst(it) && <ServiceMark {...it} />, 'word'],
        [
          'Node',
          ({ partition, replica: { node, rack } }) => (
            <>
              <a href={href('segments', { topic, partition, node })}>node {node}</a>{' '}
              <span class="soft rack">{rack}</span>
            </>
          ),
          'word',
        ],
        ['State', (it) => <ReplicaState state={it.replica.state} />, 'word', 'state'],
        [`The last ${number(span)} offsets, newest on the right`, bar, 'picture'],
        ['Log end', (it) => number(it.replica.logEnd), 'number'],
        ['Durable end', (it) => number(it.replica.durableEnd), 'number'],
        ['High watermark', (it) => isFirst(it) && number(it.highWatermark), 'number', 'watermark'],
        ['On no disk', (it) => isFirst(it) && number(it.onNoDisk), 'number', 'no-disk'],
      ]}
    />
  )
}

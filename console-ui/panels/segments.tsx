/** The files of one replica, and how much of each is in the page cache. */
import { IfNumbers, ParamInput, Select } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Problem, Time } from '../parts/text.tsx'
import type { OfTopic } from '../parts/topic-frame.tsx'
import type { LogFiles, Segment } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { setParams, useListQuery, useNumberParam, useParam } from '../state/route.ts'
import { whyNoNumber } from '../state/whole-number.ts'

export function SegmentsPanel({ topic }: OfTopic) {
  const partition = useNumberParam('partition') ?? 0
  const node = useNumberParam('node')
  const segment = useNumberParam('open')
  const { limit, order } = useListQuery()
  const query = { topic, partition, node, limit, order }
  // Apart, so that the list of files stays while another is chosen.
  const live = useLive('segments', { ...query, segment: null })
  const chosen = useLive('segments', { ...query, segment })
  const isRefused = whyNoNumber(useParam('partition')) !== null
  const value = live.error || isRefused ? undefined : live.value
  const files = value?.log?.segments.total ?? 0
  const state =
    files === 0
      ? `has no segment file of partition ${partition} yet`
      : `keeps partition ${partition} in ${count(files, 'segment file')}`
  const nodes = new Set([...(value?.replicas ?? []), ...(node === null ? [] : [node])])
  return (
    <>
      <Lead title={value ? `Node ${value.node} ${state}.` : 'Segments'}>
        <p class="soft">
          Records are appended to the newest segment. The page cache is the operating system's copy
          of a file in memory. Bytes stay there after a flush, and are read without the disk.
        </p>
      </Lead>
      <div class="controls">
        <ParamInput name="partition" type="number" label="Partition" placeholder="0" />
        <Select
          label="Replica"
          value={String(node ?? '')}
          onChange={(next) => setParams({ node: next })}
          options={[
            ['', 'the leader'],
            ...Array.from(nodes, (id) => [String(id), `node ${id}`] as const),
          ]}
        />
      </div>
      <IfNumbers names={['partition']}>
        <Loaded live={live}>
          {({ log }) =>
            log?.segments.total ? (
              <>
                <Files log={log} open={segment} />
                <Loaded live={chosen}>{(it) => <>{it.log && <Contents {...it.log} />}</>}</Loaded>
              </>
            ) : (
              <p class="soft">The first record creates the first file.</p>
            )
          }
        </Loaded>
      </IfNumbers>
    </>
  )
}

function Files({ log, open }: { log: LogFiles; open: number | null }) {
  const { dir, segments, durableEnd, damage } = log
  const hasCache = segments.rows.some(({ cachedBytes }) => cachedBytes !== null)
  const isDamaged = (it: Segment): boolean =>
    damage.some(({ offset }) => offset >= it.baseOffset && offset < it.offsetEnd)
  return (
    <>
      <p class="mono soft">{dir}</p>
      {damage.map((it) => (
        <Problem
          text={`Offsets ${number(it.offset)} to ${number(it.offsetEnd - 1)} are damaged: ${it.problem}`}
        />
      ))}
      <Table
        label="Segments"
        rows={segments.rows}
        keyOf={(it) => it.baseOffset}
        classOf={(it) => (it.baseOffset === open ? 'chosen' : '')}
        columns={[
          [
            'File',
            (it) => (
              <button class="link mono" onClick={() => setParams({ open: it.baseOffset })}>
                {String(it.baseOffset).padStart(20, '0')}.log
              </button>
            ),
            undefined,
            'file',
          ],
          ['Known damage', (it) => (isDamaged(it) ? <Mark tone="bad">damaged</Mark> : 'none')],
          ['Offsets', (it) => number(it.offsetEnd - it.baseOffset), 'number', 'offsets'],
          [
            'Not flushed',
            (it) => number(Math.max(0, it.offsetEnd - Math.max(durableEnd, it.baseOffset))),
            'number',
          ],
          ['Offset index', (it) => size(it.indexBytes), 'number'],
          ['Time index', (it) => size(it.timeIndexBytes), 'number'],
          ['Size', (it) => size(it.sizeBytes), 'number', 'size'],
          hasCache && ['In the page cache', (it) => <Cached {...it} />, 'picture'],
        ]}
      />
      <More total={segments.total} />
      {!hasCache && (
        <p class="soft">
          To see how much is in the page cache, the node needs Linux and <code>fincore</code>{' '}
          (Debian package util-linux-extra).
        </p>
      )}
    </>
  )
}

function Cached({ cachedBytes, sizeBytes }: Segment) {
  if (cachedBytes === null || sizeBytes === 0) return <>–</>
  const percent = Math.round((100 * cachedBytes) / sizeBytes)
  return (
    <div class="trend">
      <div class="bar missing">
        <div class="resident" style={{ width: `${percent}%` }} />
      </div>
      <span class="mono">
        {percent}%, {size(cachedBytes)}
      </span>
    </div>
  )
}

function Contents({ batches, epochs, hasOlderEpochs }: LogFiles) {
  return (
    <div class="columns wide-left">
      <section>
        <h2>First batches of the chosen file</h2>
        <Table
          label="Batches"
          rows={batches}
          empty="Choose a file that has records."
          columns={[
            ['Time', (it) => <Time ms={it.maxTimestamp} />],
            ['Compression', (it) => it.codec],
            ['At byte', (it) => number(it.position), 'number'],
            ['First offset', (it) => number(it.baseOffset), 'number'],
            ['Records', (it) => (it.isMarker ? 'marker' : number(it.recordCount)), 'number'],
            ['Size', (it) => size(it.sizeBytes), 'number'],
            ['Epoch', (it) => it.leaderEpoch, 'number'],
          ]}
        />
      </section>
      <section>
        <h2>{hasOlderEpochs ? `The newest ${epochs.length} leader epochs` : 'Leader epochs'}</h2>
        <Table
          label="Leader epochs"
          rows={epochs}
          empty="No leader has written a record yet."
          columns={[
            ['Epoch', (it) => it.epoch],
            ['First offset', (it) => number(it.startOffset), 'number'],
          ]}
        />
      </section>
    </div>
  )
}

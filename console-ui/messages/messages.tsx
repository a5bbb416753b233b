/** Browse, search and follow the messages of a topic. */
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { finderOf, whyImpossible } from '#client/search'
import type { Filter } from '#client/search'
import { NUMBER_FORMATS } from '../decode/bytes.ts'
import { AUTOMATIC } from '../decode/decode.ts'
import type { Decoding } from '../decode/decode.ts'
import { IfNumbers, ParamInput, Search, Select } from '../parts/controls.tsx'
import { PositionInput, usePosition } from '../parts/position.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Mark, Problem, Time } from '../parts/text.tsx'
import type { OfTopic } from '../parts/topic-frame.tsx'
import { read } from '../state/calls.ts'
import type { Message, PartitionEnds } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import { session, useLive } from '../state/live.ts'
import { setParams, useNumberParam, useParam } from '../state/route.ts'
import { useRemembered, useStore } from '../state/store.ts'
import { Conditions, useFilter } from './conditions.tsx'
import { Excerpt } from './content.tsx'
import { Detail, idOf } from './detail.tsx'
import { judge } from './judge.ts'
import { Gaps, LeaderNews, Progress } from './progress.tsx'
import { Reader } from './reader.ts'
import { TransactionMark } from './transaction.tsx'

const FORMATS = [
  ['', 'automatic'],
  ['text', 'text'],
  ['hex', 'hex'],
  ...NUMBER_FORMATS.map((it) => [it, it] as const),
  ['AVRO', 'Avro, own schema'],
  ['PROTOBUF', 'Protobuf, own schema'],
] as const

export function Messages({ topic }: OfTopic) {
  const reason = useStore(session)?.noMessages
  return (
    <>
      <Lead title={`Messages of ${topic}`}>
        {reason && <p>This console shows no messages: {reason}.</p>}
      </Lead>
      {reason === null && <Browser topic={topic} />}
    </>
  )
}

function Browser({ topic }: OfTopic) {
  const [remembered, remember] = useRemembered(`format ${topic}`)
  const [schemaText, setSchemaText] = useRemembered(`schema ${topic}`)
  const format = useParam('format') || remembered
  const decoding = useMemo(() => ({ format, schemaText }), [format, schemaText])
  const isFollowing = useParam('follow') !== ''
  const filter = useFilter()
  const impossible = whyImpossible(filter)
  const choose = (next: string): void => {
    remember(next)
    setParams({ format: next })
  }
  return (
    <>
      <div class="controls">
        <Search label="Search keys, values, headers" />
        <ParamInput name="partition" type="number" label="Partition" placeholder="all" />
        <PositionInput label="Begin at" />
        <Select<string> label="Show values as" value={format} options={FORMATS} onChange={choose} />
        <button
          aria-pressed={isFollowing}
          onClick={() =>
            setParams(isFollowing ? { follow: null } : { follow: 1, from: null, at: null })
          }
        >
          Follow
        </button>
      </div>
      <Conditions />
      {(format === 'AVRO' || format === 'PROTOBUF') && (
        <label>
          <span class="soft">
            Schema. It applies when you leave this field, and stays in your browser.
          </span>
          <textarea
            rows={4}
            defaultValue={schemaText}
            onChange={(event) => setSchemaText(event.currentTarget.value)}
          />
        </label>
      )}
      <Problem text={impossible} />
      {!impossible && (
        <IfNumbers names={['partition', 'at', 'since', 'until']}>
          <Results topic={topic} filter={filter} decoding={decoding} isFollowing={isFollowing} />
        </IfNumbers>
      )}
    </>
  )
}

function Results({
  topic,
  filter,
  decoding,
  isFollowing,
}: OfTopic & { filter: Filter; decoding: Decoding; isFollowing: boolean }) {
  const query = {
    topic,
    partition: useNumberParam('partition'),
    from: usePosition(),
    search: filter.text ?? '',
    filter,
    format: decoding.format,
    hasRegistry: session.value?.hasRegistry,
  }
  const { partition } = query
  const marked = filter.text ?? filter.fields?.[0]?.value
  const search = marked ? finderOf(marked, filter.ignoresCase) : null
  const open = useParam('open')
  // The id of the topic that has taken the place of the one that was shown.
  const [successor, setSuccessor] = useState('')
  const [reloads, setReloads] = useState(0)
  const reader = useMemo(
    () => new Reader(query, { read, judge: (it) => judge(it, filter, decoding) }),
    [JSON.stringify(query), decoding, successor, reloads],
  )
  const reading = useStore(reader.state)
  const { value: ends, error } = useLive('ends', { topic, partition })
  useLayoutEffect(() => {
    if (!ends || !reader.isReplacedBy(ends)) return
    setSuccessor(ends.topicId)
    setParams({ open: null })
  }, [ends, reading.isBusy])
  useEffect(() => {
    void reader.more()
    return () => reader.stop()
  }, [reader])
  useEffect(() => {
    if (isFollowing) void reader.follow(ends)
    return () => void reader.follow()
  }, [reader, ends, isFollowing, reading.isBusy])
  const sorted = inOrder(reading.messages)
  const byPartition = new Map(ends?.partitions.map((it) => [it.partition, it]))
  return (
    <div class={open && 'columns wide-left'}>
      {open && <Detail key={open} topic={topic} id={open} decoding={decoding} search={search} />}
      <div>
        <Problem text={reading.problem ?? error} />
        {successor && (
          <p role="status">
            <Mark tone="warn">The topic was deleted and created again. This is the new one.</Mark>
          </p>
        )}
        <Gaps reading={reading} onReload={() => setReloads(reloads + 1)} />
        <LeaderNews key={successor} ends={ends} />
        <Progress topic={topic} reader={reader} reading={reading} ends={ends} filter={filter} />
        <Table
          label="Messages"
          rows={reader.isNewestFirst ? sorted.toReversed() : sorted}
          keyOf={idOf}
          classOf={(it) => (idOf(it) === open ? 'chosen' : '')}
          columns={[
            ['Time', (it) => <Time ms={it.timestampMs} />],
            ['Partition', (it) => it.partition, 'number'],
            [
              'Offset',
              (it) => (
                <button
                  class="link"
                  aria-expanded={idOf(it) === open}
                  onClick={() => setParams({ open: idOf(it) })}
                >
                  {number(it.offset)}
                </button>
              ),
              'number',
            ],
            [
              'Key',
              (it) => <Excerpt message={it} part="key" decoding={AUTOMATIC} search={search} />,
              'clip',
            ],
            [
              'Value',
              (it) => <Excerpt message={it} part="value" decoding={decoding} search={search} />,
              'clip',
            ],
            sorted.some((it) => it.transaction) && [
              'Transaction',
              (it) => <TransactionMark transaction={it.transaction} />,
              'word',
            ],
            ['Size', (it) => (it.value ? size(it.value.size) : '–'), 'number'],
            ['Is on', (it) => disksOf(it, byPartition.get(it.partition)), 'word'],
          ]}
        />
      </div>
    </div>
  )
}

/** Oldest first. One partition is ordered by offset, several by time. */
function inOrder(messages: readonly Message[]): Message[] {
  const isMixed = messages.some(({ partition }) => partition !== messages[0]?.partition)
  return messages.toSorted(
    (a, b) =>
      (isMixed ? a.timestampMs - b.timestampMs : 0) ||
      a.partition - b.partition ||
      a.offset - b.offset,
  )
}

function disksOf({ offset }: Message, ends: PartitionEnds | undefined): string {
  const durableEnds = ends?.durableEnds ?? [null]
  const disks = durableEnds.filter((end) => (end ?? 0) > offset).length
  if (durableEnds.includes(null)) return disks === 0 ? 'unknown' : `${disks}+ disks`
  return disks === 0 ? 'no disk yet' : count(disks, 'disk')
}

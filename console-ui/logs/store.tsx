/** The part of a log's page that only a store has: how full it is, its tables, outboxes and rows. */
import { useState } from 'preact/hooks'
import { RecordLink } from '../panels/group-remedies.tsx'
import { Dialog, Search, Select } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Current, Lead, Loaded, Mark, Time, Unknown } from '../parts/text.tsx'
import { excerpt, HeaderTable, WholeValue } from '../queues/parts.tsx'
import { useAnswer } from '../state/answer.ts'
import { read } from '../state/calls.ts'
import type {
  LogCalls,
  StoreErrorView,
  StoreRow,
  StoreShown,
  StoreState,
  StoreWait,
} from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import type { Live } from '../state/live.ts'
import { setParams, useListQuery, useParam } from '../state/route.ts'
import { troublesOf, waitName } from '../state/stores.ts'
import { Figures } from './figures.tsx'

const KEY_CHARS = 70

type Answer = LogCalls['store']['value']

export interface StoreReading extends Live<Answer | undefined> {
  readonly log: string
  readAgain(): void
}

/** Each answer loads the whole store, so the page asks only when the user does something. */
export function useStoreReading(log: string, isWanted: boolean): StoreReading {
  const { search, limit } = useListQuery()
  const query = { log, table: useParam('table'), search, limit }
  const [readings, setReadings] = useState(0)
  const live = useAnswer(
    async (wanted, signal) => (wanted ? read('store', wanted, signal) : undefined),
    isWanted ? query : null,
    { version: String(readings) },
  )
  return { ...live, log, readAgain: () => setReadings((it) => it + 1) }
}

export function StoreLead({
  log,
  store,
  answer,
}: {
  log: string
  store: StoreState
  answer: Answer | undefined
}) {
  const { shown, tooLarge } = answer ?? {}
  const { isFilling, waits } = store
  const troubles = troublesOf(store)
  const rows =
    shown && `has ${count(shown.rowCount, 'row')} in ${count(shown.tables.total, 'table')}`
  const state = rows ?? (tooLarge ? 'is too large for the console to show its rows' : null)
  const sentences = [
    state ? `Store ${log} ${state}` : `Store ${log}`,
    ...troubles.map((it) =>
      it.endsWith('% full') ? `It is ${it}` : it.charAt(0).toUpperCase() + it.slice(1),
    ),
  ]
  return (
    <Lead title={`${sentences.join('. ')}.`} tone={troubles.length > 0 ? 'warn' : 'calm'}>
      {isFilling && (
        <p>
          A full store refuses to grow. Raise <code>sizeBytesMax</code>, lower{' '}
          <code>keepIdsMs</code>, or delete rows.
        </p>
      )}
      {waits.some((it) => it.isOverdue || it.failsSinceMs !== null) && (
        <p>Start an instance that serves it, or remove the cause of its error.</p>
      )}
    </Lead>
  )
}

interface WaitsProps {
  store: StoreState
  /** Their texts are only for those who may see messages. */
  errors: readonly StoreErrorView[]
}

/** How full it is and what waits in it, which follows the store. */
export function StoreWaits({ store, errors }: WaitsProps) {
  const { sizeBytes, sizeBytesMax, percentFull, waits, readAtMs, unknown } = store
  const since = ({ sinceMs, isOverdue, count: waiting }: StoreWait) => {
    if (sinceMs === null) return waiting === 0 ? '–' : 'unknown'
    return isOverdue ? (
      <Mark tone="warn">
        <Time ms={sinceMs} />, overdue
      </Mark>
    ) : (
      <Time ms={sinceMs} />
    )
  }
  const error = (wait: StoreWait) =>
    wait.failsSinceMs !== null && (
      <Mark tone="warn">
        since <Time ms={wait.failsSinceMs} />
      </Mark>
    )
  return (
    <>
      <Figures
        figures={{
          Used: size(sizeBytes),
          Limit: size(sizeBytesMax),
          Full: percentFull === null ? 'unknown' : `${percentFull} %`,
        }}
      />
      <h2>
        What waits, as of <Time ms={readAtMs} />
      </h2>
      <Table
        label="What waits"
        rows={waits}
        keyOf={waitName}
        empty="It has had no message, and has no inbox."
        columns={[
          ['In', waitName, 'word'],
          ['Waiting', (it) => number(it.count), 'number'],
          ['Oldest, or first due', since, 'word'],
          waits.some((it) => it.failsSinceMs !== null) && ['Failing', error, 'word'],
        ]}
        isStacked
      />
      <Unknown reasons={unknown} />
      {errors.length > 0 && <h2>Last errors</h2>}
      {errors.map((it) => (
        <LastError {...it} />
      ))}
    </>
  )
}

function LastError({ partition, sinceMs, message, record, remedies, ...wait }: StoreErrorView) {
  return (
    <>
      <p>
        <Mark tone="warn">
          <strong>
            In {waitName(wait)}
            {partition !== null && `, partition ${partition}`}
          </strong>
          , since <Time ms={sinceMs} />
        </Mark>
        <br />
        {message}
        {record && (
          <>
            <br />
            <RecordLink {...record}>
              The record at offset {number(record.offset)} of {record.topic}-{record.partition}
            </RecordLink>
          </>
        )}
      </p>
      {remedies.map(({ purpose, command }) => (
        <>
          <div class="soft">{purpose}:</div>
          <pre>{command}</pre>
        </>
      ))}
    </>
  )
}

export function StoreContents({ reading }: { reading: StoreReading }) {
  const { log, error } = reading
  const again = (
    <button class="link" onClick={() => reading.readAgain()}>
      Read again
    </button>
  )
  return (
    <>
      <h2>Tables</h2>
      <Loaded live={reading} keepsFrame>
        {(answer) =>
          answer?.shown ? (
            <>
              <p class="soft">
                As it was at <Time ms={answer.shown.readAtMs} />, before offset{' '}
                {number(answer.shown.end)}. It remembers {count(answer.shown.idCount, 'id')} (
                {size(answer.shown.idBytes)}). {again}
              </p>
              <Shown log={log} shown={answer.shown} />
            </>
          ) : (
            <p>
              {answer?.tooLarge}. To see its tables, run <code>highwater store list {log}</code>.
            </p>
          )
        }
      </Loaded>
      {error && <p>{again}</p>}
    </>
  )
}

function Shown({ log, shown }: { log: string; shown: StoreShown }) {
  const { tables } = shown
  const chooser = ({ name }: { name: string }) => (
    <button class="link" onClick={() => setParams({ table: name, q: null })}>
      {name}
    </button>
  )
  return (
    <>
      <Table
        label="Tables"
        rows={tables.rows}
        keyOf={(it) => it.name}
        empty="No table has rows."
        orderParam="tables"
        columns={[
          ['Table', chooser, 'name', (it) => it.name],
          ['Rows', (it) => number(it.rowCount), 'number', (it) => it.rowCount],
          ['Size', (it) => size(it.sizeBytes), 'number', (it) => it.sizeBytes],
        ]}
      />
      <LeftOut {...tables} />
      <Rows log={log} shown={shown} />
    </>
  )
}

function LeftOut({ rows, total }: { rows: readonly unknown[]; total: number }) {
  return rows.length < total ? (
    <p class="soft">{number(total - rows.length)} are left out.</p>
  ) : null
}

function Rows({ log, shown: { names: listed, found } }: { log: string; shown: StoreShown }) {
  const [opened, setOpened] = useState<StoreRow | null>(null)
  const table = useParam('table')
  const { search } = useListQuery()
  const names = new Set(listed).add(table)
  names.delete('')
  const place = table === '' ? 'this store' : table
  const opener = (it: StoreRow) => (
    <button class="link" onClick={() => setOpened(it)}>
      {excerpt(it.key, KEY_CHARS)}
    </button>
  )
  const sent = ({ sentAtMs }: StoreRow) => sentAtMs !== null && <Time ms={sentAtMs} />
  return (
    <section class="store-rows">
      <h2>Rows</h2>
      <div class="controls">
        <Select
          label="Table"
          value={table}
          options={[['', 'all tables'], ...Array.from(names, (it) => [it, it] as const)]}
          onChange={(name) => setParams({ table: name })}
        />
        <Search label="Key contains" />
      </div>
      <Current>
        <Table
          label="Rows"
          rows={found.rows}
          empty={
            search === ''
              ? `There is no row in ${place}.`
              : `No key in ${place} contains "${search}".`
          }
          columns={[
            [found.rows.every((it) => it.sentAtMs !== null) ? 'Id' : 'Key', opener, 'name'],
            table === '' && ['Table', (it) => it.table, 'word'],
            found.rows.some((it) => it.messageKey !== null) && [
              'Message key',
              (it) => excerpt(it.messageKey ?? '', KEY_CHARS),
              'code',
            ],
            found.rows.some((it) => it.sentAtMs !== null) && ['Sent', sent],
            found.rows.some((it) => it.dueMs !== null) && [
              'Due',
              ({ dueMs }) => dueMs !== null && <Time ms={dueMs} />,
            ],
            ['Value', (it) => excerpt(it.value.text), 'clip'],
            ['Size', (it) => size(it.value.sizeBytes), 'number'],
          ]}
          isStacked
        />
        <More total={found.total} />
      </Current>
      {opened && (
        <Dialog title={`Row of ${opened.table}`} isWide onClose={() => setOpened(null)}>
          <h3>{opened.sentAtMs === null ? 'Key' : 'Id of the message'}</h3>
          <pre tabIndex={0}>{opened.key}</pre>
          {opened.messageKey !== null && [
            <h3>Key</h3>,
            <pre tabIndex={0}>{opened.messageKey}</pre>,
          ]}
          <HeaderTable headers={opened.headers} />
          <h3>Value</h3>
          <WholeValue value={opened.value} />
          {opened.value.isCut && (
            <p class="soft">
              For all of it, run{' '}
              <code>
                highwater store get {log} {opened.table} KEY
              </code>
              .
            </p>
          )}
        </Dialog>
      )}
    </section>
  )
}

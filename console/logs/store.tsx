/** The part of a log's page that only a store has: how full it is, its tables, outboxes and rows. */
import { useState } from 'preact/hooks'
import { Dialog, Search, Select } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Current, Lead, Loaded, Mark, Time } from '../parts/text.tsx'
import { excerpt, WholeValue } from '../queues/parts.tsx'
import { useAnswer } from '../state/answer.ts'
import { read } from '../state/calls.ts'
import type { LogCalls, StoreFill, StoreOutbox, StoreRow, StoreShown } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import type { Live } from '../state/live.ts'
import { setParams, useListQuery, useParam } from '../state/route.ts'
import { Figures } from './figures.tsx'

/** From here on the store's own instances warn too. */
const FILLING_PERCENT = 80
const OVERDUE_MS = 60_000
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

function percentOf(fill: StoreFill | null): number | null {
  return fill?.sizeBytesMax ? Math.floor((100 * fill.sizeBytes) / fill.sizeBytesMax) : null
}

function fillFigures(fill: StoreFill | null) {
  const percent = percentOf(fill)
  return {
    Used: size(fill && fill.sizeBytes),
    Limit: size(fill && fill.sizeBytesMax),
    Full: percent === null ? 'unknown' : `${percent} %`,
  }
}

function isOverdue({ oldestSentAtMs }: StoreOutbox, { readAtMs }: StoreShown): boolean {
  return oldestSentAtMs !== null && readAtMs - oldestSentAtMs >= OVERDUE_MS
}

export function StoreLead({ log, answer: { shown, tooLarge } }: { log: string; answer: Answer }) {
  const percent = percentOf(shown ?? tooLarge.fill) ?? 0
  const isFilling = percent >= FILLING_PERCENT
  const overdue = shown?.outboxes.rows.filter((it) => isOverdue(it, shown)) ?? []
  const where =
    overdue.length === 1 ? overdue[0]?.name : count(overdue.length, 'outbox', 'outboxes')
  const sentences = [
    shown
      ? `Store ${log} has ${count(shown.rowCount, 'row')} in ${count(shown.tables.total, 'table')}.`
      : `Store ${log} is too large for the console to show its rows.`,
    isFilling && `It is ${percent} % full.`,
    overdue.length > 0 && `Messages are overdue in ${where}.`,
  ]
  const tone = isFilling || overdue.length > 0 ? 'warn' : 'calm'
  return (
    <Lead title={sentences.filter(Boolean).join(' ')} tone={tone}>
      {isFilling && (
        <p>
          A full store refuses to grow. Raise <code>sizeBytesMax</code>, lower{' '}
          <code>keepIdsMs</code>, or delete rows.
        </p>
      )}
      {overdue.length > 0 && (
        <p>
          A message has waited for over a minute. Start an instance that handles its outbox, or see
          in its events why the handler fails.
        </p>
      )}
    </Lead>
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
      <Loaded live={reading} keepsFrame>
        {(answer) =>
          answer?.shown ? (
            <>
              <p class="soft">
                As it was at <Time ms={answer.shown.readAtMs} />, before offset{' '}
                {number(answer.shown.end)}. {again}
              </p>
              <Shown log={log} shown={answer.shown} />
            </>
          ) : (
            <>
              <p>
                {answer?.tooLarge.reason}. To see its tables and outboxes, run{' '}
                <code>highwater store list {log}</code>.
              </p>
              <Figures figures={fillFigures(answer?.tooLarge.fill ?? null)} />
            </>
          )
        }
      </Loaded>
      {error && <p>{again}</p>}
    </>
  )
}

function Shown({ log, shown }: { log: string; shown: StoreShown }) {
  const { idCount, idBytes, tables, outboxes } = shown
  const chooser = ({ name }: { name: string }) => (
    <button class="link" onClick={() => setParams({ table: name, q: null })}>
      {name}
    </button>
  )
  const oldest = (it: StoreOutbox) => {
    if (it.oldestSentAtMs === null) return '–'
    const time = <Time ms={it.oldestSentAtMs} />
    return isOverdue(it, shown) ? <Mark tone="warn">{time}, overdue</Mark> : time
  }
  return (
    <>
      <Figures
        figures={{
          ...fillFigures(shown),
          Ids: `${number(idCount)} (${size(idBytes)})`,
        }}
      />
      <div class="columns">
        <section>
          <h2>Tables</h2>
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
        </section>
        <section>
          <h2>Outboxes</h2>
          <Table
            label="Outboxes"
            rows={outboxes.rows}
            keyOf={(it) => it.name}
            empty="None has had a message."
            columns={[
              ['Outbox', chooser, 'name'],
              ['Waiting', (it) => number(it.rowCount), 'number'],
              ['Size', (it) => size(it.sizeBytes), 'number'],
              ['Oldest sent', oldest],
            ]}
          />
          <LeftOut {...outboxes} />
        </section>
      </div>
      <Rows log={log} shown={shown} />
    </>
  )
}

function LeftOut({ rows, total }: { rows: readonly unknown[]; total: number }) {
  return rows.length < total ? (
    <p class="soft">{number(total - rows.length)} are left out.</p>
  ) : null
}

function Rows({ log, shown: { tables, outboxes, found } }: { log: string; shown: StoreShown }) {
  const [opened, setOpened] = useState<StoreRow | null>(null)
  const table = useParam('table')
  const { search } = useListQuery()
  const names = new Set([...tables.rows, ...outboxes.rows].map(({ name }) => name)).add(table)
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
            ['Key', opener, 'name'],
            table === '' && ['Table', (it) => it.table, 'word'],
            found.rows.some((it) => it.sentAtMs !== null) && ['Sent', sent],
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

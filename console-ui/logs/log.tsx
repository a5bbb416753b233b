/** One replicated log: whether its state machine has stopped and why, its readers, snapshots and changes. `store.tsx` adds a store's rows. */
import { useState } from 'preact/hooks'
import { Dialog, IfNumbers, ParamInput } from '../parts/controls.tsx'
import { ServiceNote } from '../parts/service.tsx'
import { Table } from '../parts/table.tsx'
import { Asking, Current, Lead, Loaded, Mark, Problem, Time, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import { excerpt, WholeValue } from '../queues/parts.tsx'
import { useAnswer } from '../state/answer.ts'
import { read } from '../state/calls.ts'
import type { LogChange, LogDetail } from '../state/contract.ts'
import { count, duration, number, size } from '../state/format.ts'
import { session, useLive } from '../state/live.ts'
import { setParams, useNumberParam, useParam } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { Figures } from './figures.tsx'
import { toneOf } from './logs.tsx'
import { StoreContents, StoreLead, StoreWaits, useStoreReading } from './store.tsx'

const PAGE_CHANGES = 20
const ERRORS_EVERY_MS = 5_000

const REMEDIES: Readonly<Record<string, string>> = {
  OUTDATED: 'Run the newer program, which has upgraded the log.',
  DIVERGED: 'Restart the instance, and find out why apply gives different results.',
  CORRUPT: 'Repair the damaged records, or restore the log from a backup.',
  NOT_ALLOWED: 'Give the program its login and ACLs back, and restart it.',
}

export function LogPanel() {
  const log = useParam('log')
  return (
    <>
      <ServiceNote topics={[log, `${log}.meta`]} />
      <Loaded live={useLive('log', { log })} title={`Log ${log}`}>
        {(detail) => <Details {...detail} />}
      </Loaded>
    </>
  )
}

function Details(detail: LogDetail) {
  const { log, start, end, state, stop } = detail
  const hidden = useStore(session)?.noMessages
  const { store } = detail
  const query = {
    log,
    from: useNumberParam('from'),
    before: useNumberParam('before') ?? undefined,
    limit: PAGE_CHANGES,
  }
  const answer = useAnswer(
    async (wanted, signal) => (wanted ? read('logChanges', wanted, signal) : undefined),
    hidden === null ? query : null,
    {
      version: `${start} ${end} ${stop?.atMs} ${detail.growth.length} ${store?.waits.map((it) => it.failsSinceMs).join()}`,
      everyMs: store?.waits.some((it) => it.failsSinceMs !== null) ? ERRORS_EVERY_MS : undefined,
    },
  )
  const hasRows = isStore(detail) && hidden === null && state !== 'moved' && state !== 'incomplete'
  const reading = useStoreReading(log, hasRows)
  const rows = reading.value ?? (reading.error ? undefined : reading.earlier)
  return (
    <>
      {state === 'ok' && store ? (
        <StoreLead log={log} store={store} answer={rows} />
      ) : (
        <Summary {...detail} cause={answer.value?.cause} />
      )}
      {store && (
        <StoreWaits store={store} errors={(answer.value ?? answer.earlier)?.errors ?? []} />
      )}
      {!store &&
        isStore(detail) &&
        state !== 'moved' &&
        state !== 'incomplete' &&
        (detail.unread ? <Problem text={detail.unread} /> : <Asking />)}
      {hasRows && <StoreContents reading={reading} />}
      {(hasRows || store) && <h2>Its log</h2>}
      <LogFigures {...detail} />
      <Unknown reasons={[...new Set([...detail.unknown, ...(answer.value?.unknown ?? [])])]} />
      <Growth {...detail} cause={answer.value?.snapshotCause} />
      <div class="columns">
        <Readers {...detail} />
        <Snapshots {...detail} />
      </div>
      <h2>{isStore(detail) ? 'Transactions' : 'Changes'}</h2>
      {hidden ? (
        <p class="soft">
          This console cannot show them, {isStore(detail) && 'the tables, '}or the text of an error:{' '}
          {hidden}.
        </p>
      ) : (
        <Loaded live={answer} keepsFrame>
          {(it) => <Changes {...detail} rows={it?.changes ?? []} />}
        </Loaded>
      )}
      <p class="soft">
        Its topics are <TopicLink topic={log} /> and <TopicLink topic={`${log}.meta`} />. To delete
        it, run <code>highwater log delete {log}</code>.
      </p>
    </>
  )
}

function Summary(detail: LogDetail & { cause: string | null | undefined }) {
  const { log, start, end, state, stop, problem, cause } = detail
  if (stop === null || state !== 'stopped') {
    const kind = isStore(detail) ? 'The log of store' : 'Log'
    return (
      <Lead title={`${kind} ${log} has ${count(end - start, 'record')}.`} tone={toneOf(detail)}>
        <p>{problem ?? `No ${isStore(detail) ? 'instance' : 'state machine'} reports a stop`}.</p>
      </Lead>
    )
  }
  return (
    <Lead
      title={`The state machine of ${log} has stopped at offset ${number(stop.offset)}.`}
      tone="bad"
    >
      <p class="mono">{cause ? `${stop.code}: ${cause}` : stop.code}</p>
      <p>
        It stopped at <Time ms={stop.atMs} />. This clears when an instance gets past this offset.
      </p>
      <p>
        <strong>Remedy:</strong>{' '}
        {REMEDIES[stop.code] ?? 'Correct the cause, and restart all instances.'}
      </p>
    </Lead>
  )
}

/** The versions above it are reserved for stores. */
const MACHINE_VERSION_MAX = 9e15

function isStore({ version }: { version: number | null }): boolean {
  return (version ?? 0) > MACHINE_VERSION_MAX
}

function LogFigures(detail: LogDetail) {
  const { start, end, sizeBytes, version } = detail
  const Version = isStore(detail) ? 'store' : number(version)
  return (
    <Figures figures={{ Start: number(start), End: number(end), Size: size(sizeBytes), Version }} />
  )
}

function Growth({ growth, cause }: LogDetail & { cause: string | null | undefined }) {
  if (growth.length === 0) return null
  return (
    <section>
      <h2>Why it grows</h2>
      {growth.map(({ kind, text, advice }) => (
        <p key={text}>
          <strong>{text}.</strong> {kind === 'snapshots' && cause && `${cause}. `}
          {advice}
        </p>
      ))}
    </section>
  )
}

function Readers(detail: LogDetail) {
  const title = isStore(detail) ? 'Subscribers' : 'Named readers'
  return (
    <section>
      <h2>{title}</h2>
      <Table
        label={title}
        rows={detail.readers ?? []}
        empty="None."
        columns={[
          [
            isStore(detail) ? 'Subscriber' : 'Reader',
            ({ name, isLost }) => (isLost ? <Mark tone="bad">{name} has lost changes</Mark> : name),
            'name',
          ],
          ['Offset', (it) => number(it.offset), 'number'],
          ['Lag', (it) => number(it.lag), 'number', (it) => it.lag],
        ]}
      />
    </section>
  )
}

function Snapshots({ snapshots, keepChangesMs }: LogDetail) {
  const kept = keepChangesMs === Number.MAX_SAFE_INTEGER ? 'ever' : duration(keepChangesMs)
  return (
    <section>
      <h2>Snapshots</h2>
      <Table
        label="Snapshots"
        rows={snapshots}
        empty="None yet."
        columns={[
          ['Stored', (it) => <Time ms={it.storedAtMs} />],
          ['Offset', (it) => number(it.offset), 'number'],
          ['Size', (it) => size(it.sizeBytes), 'number'],
        ]}
      />
      {keepChangesMs > 0 && <p class="soft">The changes that they cover are kept for {kept}.</p>}
    </section>
  )
}

/** As `highwater log describe` prints it. */
function transactionsText({ summary, kind, value }: LogChange): string {
  const text = summary?.replaceAll('\n', '; ') ?? value?.text ?? ''
  return excerpt(kind === 'change' ? text : `(${kind}) ${text}`)
}

function Changes(detail: LogDetail & { rows: readonly LogChange[] }) {
  const { rows, start, end, stop } = detail
  const ofStore = isStore(detail)
  const [opened, setOpened] = useState<LogChange | null>(null)
  const from = useNumberParam('from')
  const before = useNumberParam('before')
  // Without an offset to begin at, a store's leases are left out, so its rows have gaps.
  const hasGaps = ofStore && from === null
  const first = rows[0]?.offset ?? (hasGaps ? start : end)
  const next = first + rows.length
  const opener = (it: LogChange) => (
    <button class="link" onClick={() => setOpened(it)}>
      {number(it.offset)}
    </button>
  )
  const kindOf = ({ offset, kind, value }: LogChange) => {
    if (offset === stop?.offset) return <Mark tone="bad">stopped here</Mark>
    return value?.encoding === 'hex' ? `${kind}, in hex` : kind
  }
  return (
    <>
      <div class="controls">
        <ParamInput name="from" type="number" label="From offset" />
        <button
          disabled={first <= start}
          onClick={() =>
            setParams(hasGaps ? { before: first } : { from: Math.max(start, first - PAGE_CHANGES) })
          }
        >
          Older
        </button>
        <button
          disabled={hasGaps ? before === null : next >= end}
          onClick={() => setParams(hasGaps ? { before: null } : { from: next })}
        >
          {hasGaps ? 'Newest' : 'Newer'}
        </button>
      </div>
      <IfNumbers names={['from']}>
        <Current>
          <Table
            label={ofStore ? 'Transactions' : 'Changes'}
            rows={rows.toReversed()}
            keyOf={(it) => it.offset}
            classOf={() => (ofStore ? 'transaction' : '')}
            empty={
              hasGaps
                ? 'No transaction was found among the last records. From an offset, all are shown.'
                : `No change here. The log ends at offset ${number(end)}.`
            }
            columns={[
              ['Offset', opener, 'name'],
              (!ofStore || stop !== null) && ['Kind', kindOf, 'word'],
              ['Time', (it) => <Time ms={it.timestampMs} />],
              !ofStore && ['Version', (it) => number(it.version), 'number'],
              ofStore
                ? ['Change', transactionsText, 'clip']
                : ['Value', (it) => excerpt(it.value?.text ?? '–'), 'clip'],
            ]}
            isStacked
          />
        </Current>
      </IfNumbers>
      {opened && (
        <Dialog title={`Offset ${number(opened.offset)}`} isWide onClose={() => setOpened(null)}>
          {opened.summary && (
            <>
              <pre tabIndex={0}>{opened.summary}</pre>
              <h3>As it is stored</h3>
            </>
          )}
          <WholeValue value={opened.value} />
        </Dialog>
      )}
    </>
  )
}

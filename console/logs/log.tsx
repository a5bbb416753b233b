/** One replicated log: whether its state machine has stopped and why, its readers, snapshots and changes. */
import { useState } from 'preact/hooks'
import { Dialog, ParamInput } from '../parts/controls.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Time, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import { excerpt, useAnswer, WholeValue } from '../queues/parts.tsx'
import { read } from '../state/calls.ts'
import type { LogChange, LogDetail } from '../state/contract.ts'
import { count, duration, number, size } from '../state/format.ts'
import { session, useLive } from '../state/live.ts'
import { setParams, useNumberParam, useParam } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { toneOf } from './logs.tsx'

const PAGE_CHANGES = 20

const REMEDIES: Readonly<Record<string, string>> = {
  OUTDATED: 'Run the newer program, which has upgraded the log.',
  DIVERGED: 'Restart the instance, and find out why apply gives different results.',
  CORRUPT: 'Repair the damaged records, or restore the log from a backup.',
  NOT_ALLOWED: 'Give the program its login and ACLs back, and restart it.',
}

export function LogPanel() {
  const log = useParam('log')
  return (
    <Loaded live={useLive('log', { log })} title={`Log ${log}`}>
      {(detail) => <Details key={detail.log} {...detail} />}
    </Loaded>
  )
}

function Details(detail: LogDetail) {
  const { log, start, end, stop } = detail
  const hidden = useStore(session)?.noMessages
  const query = { log, from: useNumberParam('from'), limit: PAGE_CHANGES }
  const answer = useAnswer(
    async (wanted, signal) => (wanted ? read('logChanges', wanted, signal) : undefined),
    hidden === null ? query : null,
    `${start} ${end} ${stop?.atMs} ${detail.growth.length}`,
  )
  return (
    <>
      <Summary {...detail} cause={answer.value?.cause} />
      <Figures {...detail} />
      <Unknown reasons={[...new Set([...detail.unknown, ...(answer.value?.unknown ?? [])])]} />
      <Growth {...detail} cause={answer.value?.snapshotCause} />
      <div class="columns">
        <Readers {...detail} />
        <Snapshots {...detail} />
      </div>
      <h2>Changes</h2>
      {hidden ? (
        <p class="soft">This console cannot show them, or the text of an error: {hidden}.</p>
      ) : (
        <Loaded live={answer}>{(it) => <Changes {...detail} rows={it?.changes ?? []} />}</Loaded>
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
    return (
      <Lead title={`Log ${log} has ${count(end - start, 'record')}.`} tone={toneOf(detail)}>
        <p>{problem ?? 'No state machine reports a stop'}.</p>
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

function versionText(version: number | null) {
  return (version ?? 0) > MACHINE_VERSION_MAX ? 'store' : number(version)
}

function Figures({ start, end, sizeBytes, version }: LogDetail) {
  const figures = {
    Start: number(start),
    End: number(end),
    Size: size(sizeBytes),
    Version: versionText(version),
  }
  return (
    <dl class="figures">
      {Object.entries(figures).map(([title, figure]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>
            <strong>{figure}</strong>
          </dd>
        </div>
      ))}
    </dl>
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

function Readers({ readers }: LogDetail) {
  return (
    <section>
      <h2>Named readers</h2>
      <Table
        label="Named readers"
        rows={readers ?? []}
        empty="None."
        columns={[
          [
            'Reader',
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

function Changes({ rows, start, end, stop }: LogDetail & { rows: readonly LogChange[] }) {
  const [opened, setOpened] = useState<LogChange | null>(null)
  const first = rows[0]?.offset ?? end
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
          onClick={() => setParams({ from: Math.max(start, first - PAGE_CHANGES) })}
        >
          Older
        </button>
        <button disabled={next >= end} onClick={() => setParams({ from: next })}>
          Newer
        </button>
      </div>
      <Table
        label="Changes"
        rows={rows.toReversed()}
        keyOf={(it) => it.offset}
        empty={`No change here. The log ends at offset ${number(end)}.`}
        columns={[
          ['Offset', opener, 'name'],
          ['Kind', kindOf, 'word'],
          ['Time', (it) => <Time ms={it.timestampMs} />],
          ['Version', (it) => versionText(it.version), 'number'],
          ['Value', (it) => excerpt(it.value?.text ?? '–'), 'clip'],
        ]}
        isStacked
      />
      {opened && (
        <Dialog title={`Offset ${number(opened.offset)}`} isWide onClose={() => setOpened(null)}>
          <WholeValue value={opened.value} />
        </Dialog>
      )}
    </>
  )
}

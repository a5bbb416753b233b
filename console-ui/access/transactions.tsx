import { ParamInput, Tick } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Lead, Loaded, Problem, Time, Unknown } from '../parts/text.tsx'
import { count, duration, number } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { setParams, useListQuery, useParam } from '../state/route.ts'
import { ChangeButton, OpenChange } from './change-dialog.tsx'

const ABORT = { text: 'Abort', title: 'Abort the transaction' }

export function Transactions() {
  const query = { ...useListQuery(), search: useParam('search') }
  const everywhere = useParam('everywhere') !== ''
  const live = useLive('transactions', query)
  const { value: hanging, error } = useLive('hanging', { ...query, everywhere })
  const stuck = hanging?.total ?? 0
  const scope = live.value?.notes.length ? ' on the nodes that answer' : ''
  const open =
    live.value &&
    `${count(live.value.open, 'open transaction')}${query.search && ' found'}${scope}.`
  return (
    <>
      <Lead
        title={stuck ? `${count(stuck, 'hanging transaction')}.` : (open ?? 'Transactions')}
        tone={stuck ? 'bad' : 'calm'}
      >
        <p class="soft">
          A read_committed consumer waits at the first record of an open transaction. A time-out
          ends a running one. One that hangs is unknown to its coordinator: abort it.
        </p>
      </Lead>
      <div class="controls">
        <ParamInput name="search" type="search" label="Search transactional ids" />
        <Tick
          label="Also search idle partitions for hanging ones (opens their logs)"
          value={everywhere}
          onChange={(on) => setParams({ everywhere: on ? 1 : null })}
        />
      </div>
      <Problem text={error} />
      {!hanging && !error && (
        <p class="soft" aria-busy="true">
          Searching for hanging transactions…
        </p>
      )}
      <Table
        label="Hanging transactions"
        rows={hanging?.rows ?? []}
        columns={[
          ['Hangs in', (it) => `${it.topic}-${it.partition}`, 'code'],
          ['Actions', (it) => <ChangeButton {...ABORT} name="abortHanging" form={it} />, 'word'],
          ['Transactional id', (it) => it.transactionalId ?? 'unknown', 'code'],
          ['Producer', (it) => it.producerId, 'number'],
          ['From offset', (it) => number(it.startOffset), 'number'],
          ['Last record', (it) => <Time ms={it.lastTimestampMs} />],
        ]}
      />
      <Loaded live={live}>
        {({ rows, total, notes }) => (
          <>
            <h2>{count(total, 'transactional id')}</h2>
            <Table
              label="Transactions"
              rows={rows}
              keyOf={(it) => it.id}
              columns={[
                ['Transactional id', (it) => it.id, 'code', 'id'],
                ['State', (it) => it.state, 'word', 'state'],
                ['Open since', (it) => <Time ms={it.open?.sinceMs ?? -1} />, 'word', 'since'],
                ['Time-out', (it) => (it.open ? duration(it.open.timeoutMs) : '–'), 'number'],
                ['Producer', (it) => it.producerId, 'number'],
                ['Partitions', (it) => it.open?.partitions ?? '–', 'code'],
                [
                  'Actions',
                  ({ id, state, open }) =>
                    state === 'Ongoing' && (
                      <ChangeButton
                        {...ABORT}
                        name="abortTransaction"
                        form={{ id, sinceMs: open?.sinceMs ?? -1 }}
                      />
                    ),
                  'word',
                ],
              ]}
              empty="None found among those that you may describe."
            />
            <More total={total} />
            <Unknown reasons={[...notes, ...(hanging?.notes ?? [])]} />
          </>
        )}
      </Loaded>
      <OpenChange />
    </>
  )
}

/** What a failure of the ticked nodes would cost. It only calculates. */
import { IfAllowed, Outcome as TaskOutcome } from '../parts/actions.tsx'
import { Choice, Tick } from '../parts/controls.tsx'
import { StartAgain } from '../parts/start-again.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import { change, useTask } from '../state/calls.ts'
import type { Done, NodeRow, Outcome, Plug } from '../state/contract.ts'
import { count, domainName, loss, number } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, setParams, useChoiceParam, useParam } from '../state/route.ts'
import { RackMeaning, RangeMeaning } from './exposure.tsx'

const MEANINGS = {
  power: 'A power cut empties memory. Each node restarts with what is on its own disk.',
  process:
    'A killed process loses nothing: the page cache belongs to the operating system, which keeps running.',
  disk: 'The nodes lose everything that they had. Only a backup can bring it back.',
}

export function PlugPanel() {
  return (
    <>
      <Lead title="Pull the plug">
        <p class="soft">
          Tick what fails. Nothing is touched: the result is calculated from where each record is
          now.
        </p>
      </Lead>
      <Loaded live={useLive('nodes', {})}>{(nodes) => <Experiment nodes={nodes} />}</Loaded>
    </>
  )
}

function Experiment({ nodes }: { nodes: readonly NodeRow[] }) {
  const kind = useChoiceParam('kind', ['power', 'process', 'disk'])
  const named = useParam('nodes')
  const ticked = nodes
    .map(({ id }) => id)
    .filter((id) => named === '' || named.split(',').includes(String(id)))
  const live = useLive('plug', { nodes: ticked, kind, order: useParam('order') })
  return (
    <div class="columns wide-right">
      <section>
        <Choice
          label="Failure"
          value={kind}
          onChange={(next) => setParams({ kind: next })}
          options={[
            ['power', 'power cut'],
            ['process', 'kill -9'],
            ['disk', 'disks lost'],
          ]}
        />
        <p class="soft">{MEANINGS[kind]}</p>
        <NodeTicks nodes={nodes} ticked={ticked} />
        <StartAgain nodes={nodes.filter((it) => it.state === 'down').map((it) => it.id)} />
        {nodes.length > 1 && <RackMeaning />}
      </section>
      <section>
        <Loaded live={live}>
          {(plug) =>
            plug.hasTopics ? (
              <Result {...plug} />
            ) : (
              <p>
                The cluster has no topics yet, so there is nothing to lose.{' '}
                <a href={href('walk')}>Send a record</a> first.
              </p>
            )
          }
        </Loaded>
        {nodes.length > 1 && live.value?.hasTopics && <OtherFailures {...live.value} />}
      </section>
    </div>
  )
}

function OtherFailures({ scenarios }: Plug) {
  return (
    <>
      <h2>The same failure elsewhere</h2>
      <Table
        label="Other failures"
        rows={scenarios}
        orderParam="racks"
        columns={[
          [
            'Failure of',
            (it) => (
              <button class="link" onClick={() => tick(it.nodes)}>
                {domainName(it.domain)}
              </button>
            ),
            undefined,
            (it) => it.domain,
          ],
          [
            'Records lost',
            lossText,
            'number',
            (it) => (lossText(it) === 'unknown' ? null : it.atWorst),
          ],
          [
            'Partitions stopped',
            (it) => number(it.offline + it.readOnly),
            'number',
            (it) => it.offline + it.readOnly,
          ],
        ]}
      />
    </>
  )
}

function tick(nodes: readonly number[]): void {
  setParams({ nodes: nodes.join() || 'none' })
}

function NodeTicks({ nodes, ticked }: { nodes: readonly NodeRow[]; ticked: readonly number[] }) {
  const box = (label: string, members: readonly NodeRow[]) => {
    const ids = members.map(({ id }) => id)
    const others = ticked.filter((id) => !ids.includes(id))
    return (
      <Tick
        label={label}
        value={ids.every((id) => ticked.includes(id))}
        onChange={(isOn) => tick(isOn ? [...others, ...ids] : others)}
      />
    )
  }
  return (
    <fieldset>
      <legend>What fails</legend>
      {Array.from(
        Map.groupBy(nodes, ({ rack }) => rack),
        ([rack, members]) => (
          <div>
            {rack !== null && <strong>{box(rack, members)}</strong>}
            {members.map((node) =>
              box(`node ${node.id}${node.state === 'down' ? ' (down)' : ''}`, [node]),
            )}
          </div>
        ),
      )}
    </fieldset>
  )
}

function lossText(outcome: Outcome): string {
  if (outcome.uncounted === 0) return loss(outcome)
  return outcome.records === 0 ? 'unknown' : `${number(outcome.records)} or more`
}

function Result({ total, hasQuorum, topics, cure, restore, unknown }: Plug) {
  const { atWorst, offline, readOnly, uncounted } = total
  const mayLose = atWorst + uncounted > 0
  const counted =
    atWorst > 0 ? `Up to ${count(atWorst, 'committed record')}` : 'No committed record'
  return (
    <>
      <h2 class="large">
        <Mark tone={mayLose ? 'bad' : offline + readOnly > 0 ? 'warn' : 'calm'}>
          {uncounted > 0
            ? `Records could be lost. They cannot be counted in ${count(uncounted, 'partition')}.`
            : `${counted} would be lost right now.`}
        </Mark>
      </h2>
      <p>
        {!mayLose &&
          Boolean(cure?.flushTopics.length) &&
          'That holds only because nothing was written since the last flush: each new record is at risk for some seconds. '}
        {offline > 0 && `${count(offline, 'partition')} would be offline until nodes return. `}
        {readOnly > 0 && `${count(readOnly, 'partition')} would refuse writes with acks=all. `}
        {offline + readOnly === 0 && 'No partition would stop. '}
        {hasQuorum === false &&
          'The cluster could not choose new leaders, because too many of its controllers would be down.'}
        {hasQuorum === null &&
          'The controllers do not answer now, so this assumes that no leader can be elected.'}
      </p>
      {restore !== null && (mayLose || offline > 0) && <p>{restore}</p>}
      <Cure cure={cure} />
      <Table
        label="Affected topics"
        rows={topics.rows}
        keyOf={(it) => it.topic}
        columns={[
          ['Topic', (it) => <TopicLink topic={it.topic} />, undefined, 'topic'],
          ['Records lost', lossText, 'number', 'lost'],
          ['Partitions not readable', (it) => number(it.offline), 'number', 'unreadable'],
          [
            'Partitions not writable',
            (it) => number(it.offline + it.readOnly),
            'number',
            'unwritable',
          ],
        ]}
      />
      {topics.total > topics.rows.length && (
        <p class="soft">
          {topics.rows.length} of {number(topics.total)} topics shown.
        </p>
      )}
      {atWorst > total.records && <RangeMeaning />}
      <Unknown reasons={unknown} />
    </>
  )
}

function Cure({ cure }: Pick<Plug, 'cure'>) {
  const task = useTask<Done>()
  const topics = [...(cure?.flushTopics ?? [])]
  const apply = (): void =>
    task.run(() => change('configure', { topics, key: 'flush.before.ack', value: 'true' }))
  return (
    <>
      {cure && (
        <p>
          <strong>Cheapest cure:</strong> {cure.text}
        </p>
      )}
      {topics.length > 0 && (
        <IfAllowed>
          <p>
            <button onClick={apply}>Set flush.before.ack on {count(topics.length, 'topic')}</button>
          </p>
        </IfAllowed>
      )}
      <TaskOutcome task={task} />
    </>
  )
}

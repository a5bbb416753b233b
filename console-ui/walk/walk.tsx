/** The walk of a record: send a real one, and see each place that it reaches. */
import { FlushButton, IfAllowed } from '../parts/actions.tsx'
import { Choice } from '../parts/controls.tsx'
import { SurvivalTable } from '../parts/log.tsx'
import { StartAgain } from '../parts/start-again.tsx'
import { Lead, Loaded, Problem } from '../parts/text.tsx'
import { change, useTask } from '../state/calls.ts'
import type { Walk, WalkSettings } from '../state/contract.ts'
import { duration, number } from '../state/format.ts'
import { session, useLive } from '../state/live.ts'
import { setParams, useChoiceParam, useNumberParam } from '../state/route.ts'
import { Answers } from './answers.tsx'
import { partitionAfter, survivalAt } from './moment.ts'
import { Picture } from './picture.tsx'
import { Steps, useReplay } from './steps.tsx'
import { promiseOf } from './story.ts'

export function WalkPanel() {
  return (
    <>
      <Lead title="The walk of a record">
        <p class="soft wide">
          Each node keeps a copy of the log, a replica. The leader takes the writes, and followers
          copy them. A replica that keeps up is in sync.
        </p>
      </Lead>
      <Loaded live={useLive('walk', {})}>
        {(walk) => (
          <>
            <IfAllowed action="send a record">
              <Controls {...walk} />
            </IfAllowed>
            <Stage {...walk} />
          </>
        )}
      </Loaded>
      <Answers />
    </>
  )
}

/** The defaults are what a new topic gets: it flushes, unless its replicas are in three racks. */
function useSettings(replicas: Walk['now']['replicas']): WalkSettings {
  const count = replicas.length
  const isSpread = new Set(replicas.flatMap(({ rack }) => rack ?? [])).size >= 3
  return {
    acks: useChoiceParam('acks', ['all', '1', '0']),
    minInSync: Math.min(useNumberParam('min') || Math.max(1, count - 1), count),
    flushBeforeAck: useChoiceParam('flush', isSpread ? ['off', 'on'] : ['on', 'off']) === 'on',
    flushMs: useNumberParam('flushMs'),
  }
}

function Controls({ topic, record, now: { replicas } }: Walk) {
  const settings = useSettings(replicas)
  const task = useTask()
  return (
    <>
      <div class="controls">
        <button
          class="primary"
          aria-disabled={task.isBusy}
          onClick={() => task.run(() => change('walk', settings))}
        >
          Send a record
        </button>
        <Choice
          label="acks"
          value={settings.acks}
          options={[
            ['0', '0'],
            ['1', '1'],
            ['all', 'all'],
          ]}
          onChange={(acks) => setParams({ acks })}
        />
        <Choice
          label="min.insync.replicas"
          value={settings.minInSync}
          options={replicas.map((_, index) => [index + 1, String(index + 1)])}
          onChange={(min) => setParams({ min })}
        />
        <Choice
          label="flush.before.ack"
          value={settings.flushBeforeAck}
          options={[
            [false, 'off'],
            [true, 'on'],
          ]}
          onChange={(isOn) => setParams({ flush: isOn ? 'on' : 'off' })}
        />
        {!settings.flushBeforeAck && (
          <Choice
            label="flush.ms"
            value={settings.flushMs}
            options={[
              [null, 'about every 5 s'],
              [1_000, '1 s'],
            ]}
            onChange={(flushMs) => setParams({ flushMs })}
          />
        )}
        {record && <FlushButton topic={topic} />}
      </div>
      <p class="wide">
        <span class="soft">Next record:</span> {promiseOf(settings)}
      </p>
      <Problem text={task.error} />
    </>
  )
}

function Stage({ topic, now, record }: Walk) {
  const replay = useReplay(record)
  const steps = record?.steps.slice(0, replay.step ?? undefined) ?? []
  const current = replay.step === null ? undefined : steps.at(-1)
  const partition = record && current ? partitionAfter(record, steps) : now
  return (
    <div class="columns wide-left">
      <section>
        <h2>
          {current
            ? `Replay: ${duration(current.afterMs)} after the send`
            : 'Live: the newest records on each node'}
        </h2>
        <Picture partition={partition} record={record} steps={steps} current={current} />
        {record?.steps.some(({ kind }) => kind === 'appended') && (
          <>
            <p>
              <strong>
                Would record {number(record.offset)} survive {current ? 'at this step' : 'now'}?
              </strong>
            </p>
            <SurvivalTable rows={survivalAt(partition, record.offset)} />
          </>
        )}
      </section>
      <section>
        <h2>
          {record
            ? `Record ${number(record.offset)}: acks=${record.settings.acks}, flush.before.ack ${record.settings.flushBeforeAck ? 'on' : 'off'}`
            : 'Send a record to begin'}
        </h2>
        {record ? (
          <Steps record={record} replay={replay} />
        ) : (
          <p>
            A real record goes to the topic <code>{topic}</code>, which is created if it is missing.
            The settings above apply to that topic alone. The walk takes milliseconds, so it is
            replayed slowly.
          </p>
        )}
        <p class="soft">
          {now.replicas.length === 1 ? (
            <>
              One node has no followers. To see them, run{' '}
              <code>highwater start --nodes 3 --data ./cluster</code>.
            </>
          ) : (
            <>
              Try <code>kill -9</code> on a node in your terminal, and send again.
            </>
          )}
        </p>
        {now.replicas.length > 1 && <StartAgain nodes={toStartAgain(now)} />}
      </section>
    </div>
  )
}

/** The nodes that are down. If none is, one that can be killed without ending this page. */
function toStartAgain({ replicas }: Walk['now']): number[] {
  const down = replicas.filter(({ state }) => state === 'down')
  const others = replicas.filter(({ node }) => node !== session.value?.nodeId)
  return (down.length > 0 ? down : others.slice(0, 1)).map(({ node }) => node)
}

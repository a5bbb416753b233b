/** Adds partitions to a topic, purges it, or deletes it. Each first says what it costs. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { IfAllowed, Outcome } from '../parts/actions.tsx'
import { Confirm } from '../parts/confirm.tsx'
import { Form, Input, ParamInput } from '../parts/controls.tsx'
import { PositionInput, usePosition } from '../parts/position.tsx'
import { Lead, Loaded, Problem } from '../parts/text.tsx'
import { OwnerNote } from '../parts/topic-frame.tsx'
import type { OfTopic } from '../parts/topic-frame.tsx'
import { ask, change, useTask } from '../state/calls.ts'
import type { Done, TopicPlan, TopicSize } from '../state/contract.ts'
import { count, size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, useNumberParam } from '../state/route.ts'

const PURGED = {
  end: 'all records',
  offset: 'records before an offset',
  time: 'records before a time',
}

export function ManageTopic({ topic }: OfTopic) {
  return (
    <Loaded live={useLive('topic', { topic })} title="Manage">
      {({ partitions, size: figures, noChanges, noPurge, owner }) => (
        <>
          <Lead
            title={`${topic} has ${count(partitions, 'partition')} with ${contents(figures)}.`}
          />
          <OwnerNote owner={owner} />
          {noChanges ? (
            <p>{noChanges}. So the console does not grow, purge or delete it.</p>
          ) : (
            <IfAllowed action="add partitions, purge or delete">
              <h2>Add partitions</h2>
              <AddPartitions topic={topic} partitions={partitions} />
              <h2>Purge</h2>
              {noPurge ? <p class="soft">{noPurge}.</p> : <Purge topic={topic} />}
              <h2>Delete</h2>
              <Delete topic={topic} />
            </IfAllowed>
          )}
        </>
      )}
    </Loaded>
  )
}

function contents(figures: TopicSize | null): string {
  if (figures === null) return 'an unknown number of records'
  if (figures.records === 0) return 'no records'
  return `up to ${count(figures.records, 'record')}, ${size(figures.bytes)} in one copy`
}

function AddPartitions({ topic, partitions }: OfTopic & { partitions: number }) {
  const [total, setTotal] = useState('')
  const task = useTask<Done>()
  const grow = (): Promise<Done> => change('addPartitions', { topic, partitions: Number(total) })
  return (
    <Form onSubmit={() => total && task.run(grow)}>
      <p class="soft">
        Producers choose a key's partition by the number of partitions. So many keys move to another
        one, while their old records stay: a consumer may see a key's new record before its old one,
        and compaction keeps both. Partitions cannot be removed again.
      </p>
      <div class="controls">
        <Input
          label={`New total, more than ${partitions}`}
          type="number"
          value={total}
          onChange={setTotal}
        />
        <button aria-disabled={!total || task.isBusy}>Add partitions</button>
      </div>
      <Outcome task={task} />
    </Form>
  )
}

function Purge({ topic }: OfTopic) {
  const before = usePosition()
  const partition = useNumberParam('partition')
  const [preview, dialog] = usePreview(
    () => ask('planPurge', { topic, partition, before }),
    ({ topicId, cuts, sentences }, close) => (
      <Confirm
        title={`Purge ${topic}`}
        action="Delete the records"
        name={cuts.length > 0 ? topic : undefined}
        isReady={cuts.length > 0}
        onConfirm={() => change('purge', { topic, topicId, cuts })}
        onClose={close}
      >
        <Sentences sentences={sentences} />
      </Confirm>
    ),
  )
  return (
    <>
      <Form onSubmit={preview}>
        <p class="soft">
          Deletes the oldest records. The topic, its settings and its offsets stay.
        </p>
        <div class="controls">
          <PositionInput label="Delete" names={PURGED} />
          <ParamInput name="partition" type="number" label="In partition" placeholder="all" />
          <button>Purge…</button>
        </div>
      </Form>
      {dialog}
    </>
  )
}

function Delete({ topic }: OfTopic) {
  const [preview, dialog] = usePreview(
    () => ask('planDeletion', { topic }),
    ({ topicId, size: figures, sentences }, close) => (
      <Confirm
        title={`Delete ${topic}`}
        action="Delete the topic"
        name={topic}
        onConfirm={() => change('deleteTopic', { topic, topicId })}
        onClose={(isDone) => (isDone ? location.assign(href('topics')) : close())}
      >
        <Sentences sentences={[`This deletes ${topic} with ${contents(figures)}`, ...sentences]} />
      </Confirm>
    ),
  )
  return (
    <>
      <p class="soft">
        Deletes the topic with its records and settings, and what groups have committed in it.
      </p>
      <button onClick={preview}>Delete…</button>
      {dialog}
    </>
  )
}

/** Returns a function that asks for the plan, and the dialog or the error that comes of it. */
function usePreview<Plan>(
  load: () => Promise<Plan>,
  show: (plan: Plan, close: () => void) => VNode,
): [preview: () => void, dialog: VNode] {
  const [plan, setPlan] = useState<Plan | null>(null)
  const task = useTask<void>()
  return [
    () => task.run(() => load().then(setPlan)),
    plan ? show(plan, () => setPlan(null)) : <Problem text={task.error} />,
  ]
}

function Sentences({ sentences }: Pick<TopicPlan, 'sentences'>) {
  return (
    <>
      {sentences.map((sentence) => (
        <p>{sentence}.</p>
      ))}
    </>
  )
}

/** Moves a group's offsets, after a preview of what it would skip or read again. */
import { useState } from 'preact/hooks'
import { Outcome } from '../parts/actions.tsx'
import { Dialog, Form, Select } from '../parts/controls.tsx'
import { PositionInput, usePosition } from '../parts/position.tsx'
import { Table } from '../parts/table.tsx'
import { Problem } from '../parts/text.tsx'
import { ask, change, useTask } from '../state/calls.ts'
import type { Done, OffsetMove } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { PAGE_ROWS } from '../state/route.ts'

interface OfGroup {
  group: string
  isQueue: boolean
}

export function MoveOffsets({ group, isQueue, topics }: OfGroup & { topics: readonly string[] }) {
  const to = usePosition()
  const [topic, setTopic] = useState('')
  const [moves, setMoves] = useState<OffsetMove[] | null>(null)
  const task = useTask<void>()
  return (
    <>
      <h2>Move offsets</h2>
      <Form
        onSubmit={() => task.run(() => ask('planOffsets', { group, topic, to }).then(setMoves))}
      >
        <div class="controls">
          <Select
            label="In"
            value={topic}
            onChange={setTopic}
            options={['', ...topics].map((it) => [it, it || 'all topics'])}
          />
          <PositionInput label="Move to" />
          <button>Preview</button>
        </div>
      </Form>
      <Problem text={task.error} />
      {moves && (
        <Dialog title="Preview" onClose={() => setMoves(null)}>
          <Preview group={group} isQueue={isQueue} moves={moves} />
        </Dialog>
      )}
    </>
  )
}

function Preview({ group, isQueue, moves }: OfGroup & { moves: OffsetMove[] }) {
  const task = useTask<Done>()
  const total = (sign: number): string =>
    count(
      moves.reduce(
        (sum, it) => sum + Math.max(0, sign * (it.offset - (it.current ?? it.offset))),
        0,
      ),
      'record',
    )
  const uncommitted = moves.filter(({ current }) => current === null).length
  return (
    <>
      <p>
        The group would skip {total(1)} and read {total(-1)} again, in{' '}
        {count(moves.length, 'partition')}.
        {uncommitted > 0 &&
          ` These figures leave out ${count(uncommitted, 'partition')} without a commit, which would get one.`}
        {isQueue && ' A queue also forgets which later records are done, and delivers them again.'}
      </p>
      <Table
        label="Planned offsets"
        rows={moves.slice(0, PAGE_ROWS)}
        columns={[
          ['Partition', (it) => `${it.topic}-${it.partition}`, 'code'],
          [
            'Now',
            (it) => (it.current === null ? 'nothing committed' : number(it.current)),
            'number',
          ],
          ['After the move', (it) => number(it.offset), 'number'],
        ]}
      />
      {moves.length > PAGE_ROWS && (
        <p class="soft">
          {PAGE_ROWS} of {number(moves.length)} shown. The move applies to all.
        </p>
      )}
      {!task.result && (
        <p>
          <button
            class="primary"
            onClick={() => task.run(() => change('moveOffsets', { group, moves }))}
          >
            Move the offsets
          </button>
        </p>
      )}
      <Outcome task={task} />
    </>
  )
}

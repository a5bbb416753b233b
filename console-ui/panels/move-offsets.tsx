/** Moves a group's offsets, after a preview of what it would skip or read again. */
import { useState } from 'preact/hooks'
import { Outcome } from '../parts/actions.tsx'
import { Dialog, Field, Form, Input, Select } from '../parts/controls.tsx'
import { PositionInput, usePosition } from '../parts/position.tsx'
import { Table } from '../parts/table.tsx'
import { Mark, Problem } from '../parts/text.tsx'
import { ask, change, useTask } from '../state/calls.ts'
import type { Done, OffsetMove } from '../state/contract.ts'
import { download } from '../state/download.ts'
import { textOf } from '../state/files.ts'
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
  const [partition, setPartition] = useState('')
  const task = useTask<void>()
  const plan = { group, topic, to, partition: topic && partition ? Number(partition) : undefined }
  const importFrom = (input: HTMLInputElement): void => {
    const [file] = input.files ?? []
    if (file)
      task.run(async () => setMoves(await ask('planImport', { group, csv: await textOf(file) })))
    // So that the same file can be chosen again, after it was fixed.
    input.value = ''
  }
  return (
    <>
      <h2>Move offsets</h2>
      <Form onSubmit={() => task.run(() => ask('planOffsets', plan).then(setMoves))}>
        <div class="controls">
          <Select
            label="In"
            value={topic}
            onChange={setTopic}
            options={['', ...topics].map((it) => [it, it || 'all topics'])}
          />
          {topic && (
            <Input
              label="Partition"
              type="number"
              placeholder="all"
              value={partition}
              onChange={setPartition}
            />
          )}
          <PositionInput label="Move to" />
          <button>Preview</button>
          <Field label="Or import a CSV file">
            <input type="file" onChange={(event) => importFrom(event.currentTarget)} />
          </Field>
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

export function ExportOffsets({ group }: { group: string }) {
  const task = useTask<void>()
  const save = async (): Promise<void> => {
    const { csv } = await ask('exportOffsets', { group })
    download([csv], `${group}-offsets.csv`)
  }
  return (
    <>
      <button onClick={() => task.run(save)}>Export offsets as CSV</button>
      <Problem text={task.error} />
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
  const outside = moves.filter(({ asked }) => asked !== undefined).length
  const uncommitted = moves.filter(({ current }) => current === null).length
  return (
    <>
      <p>
        The group would skip {total(1)} and read {total(-1)} again, in{' '}
        {count(moves.length, 'partition')} (counted in offsets).
        {uncommitted > 0 &&
          ` These figures leave out ${count(uncommitted, 'partition')} without a commit, which would get one.`}
        {isQueue && ' A queue also forgets which later records are done, and delivers them again.'}
      </p>
      {outside > 0 && (
        <p>
          <Mark tone="warn">
            The offset is out of range in {count(outside, 'partition')}: the nearer end of the log
            is taken.
          </Mark>
        </p>
      )}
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
          outside > 0 && ['Asked for', (it) => number(it.asked ?? it.offset), 'number'],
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

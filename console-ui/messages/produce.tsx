/** Writes one record, and says what it survives. */
import { useState } from 'preact/hooks'
import { IfAllowed, Outcome } from '../parts/actions.tsx'
import { Choice, Form, Input } from '../parts/controls.tsx'
import { SurvivalTable } from '../parts/log.tsx'
import { Lead, Problem } from '../parts/text.tsx'
import { OwnerNote } from '../parts/topic-frame.tsx'
import type { OfTopic } from '../parts/topic-frame.tsx'
import { change, useTask } from '../state/calls.ts'
import type { Acks, Message, Produced } from '../state/contract.ts'
import { size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, useParam } from '../state/route.ts'
import { useMessage } from './detail.tsx'
import { DraftInput, draftOf, EMPTY, encodeDraft } from './draft.tsx'
import type { Draft } from './draft.tsx'

interface Header {
  readonly key: string
  readonly value: Draft
}

const COPY_BYTES_MAX = 2_000_000
const COPY_HEADERS_MAX = 200

export function Produce({ topic }: OfTopic) {
  const copy = useParam('copy')
  return (
    <>
      <Lead title={`Produce a record to ${topic}`}>
        <p class="soft">
          Records with the same key go to the same partition. A key with a null value is a
          tombstone: it marks the key as deleted.
        </p>
      </Lead>
      <OwnerNote owner={useLive('topic', { topic }).value?.owner} />
      <IfAllowed action="produce">
        {copy ? <Copy key={copy} topic={topic} id={copy} /> : <Editor topic={topic} />}
      </IfAllowed>
    </>
  )
}

function Copy({ topic, id }: OfTopic & { id: string }) {
  const { result, error } = useMessage(topic, id)
  if (!result) return <Problem text={error} />
  const fields = [result.key, result.value, ...result.headers.map(({ value }) => value)]
  const sizeBytes = fields.reduce((sum, field) => sum + (field?.size ?? 0), 0)
  if (sizeBytes > COPY_BYTES_MAX || result.headerCount > COPY_HEADERS_MAX) {
    return (
      <Problem
        text={`Cannot edit this record here: it has more than ${size(COPY_BYTES_MAX)} or ${COPY_HEADERS_MAX} headers`}
      />
    )
  }
  return <Editor topic={topic} original={result} />
}

function Editor({ topic, original }: OfTopic & { original?: Message }) {
  const [key, setKey] = useState(() => draftOf(original?.key ?? null))
  const [value, setValue] = useState(() => (original ? draftOf(original.value) : EMPTY))
  const [headers, setHeaders] = useState<Header[]>(
    () => original?.headers.map((it) => ({ key: it.key, value: draftOf(it.value) })) ?? [],
  )
  const [partition, setPartition] = useState(String(original?.partition ?? ''))
  const [acks, setAcks] = useState<Acks>('all')
  const task = useTask<Produced>()
  const send = async (): Promise<Produced> =>
    change('produce', {
      topic,
      acks,
      partition: partition === '' ? null : Number(partition),
      key: await encodeDraft(key),
      value: await encodeDraft(value),
      headers: await Promise.all(
        headers.map(async (it) => ({ key: it.key, value: await encodeDraft(it.value) })),
      ),
    })
  return (
    <Form onSubmit={() => task.run(send)}>
      <DraftInput label="Key" rows={1} draft={key} onChange={setKey} />
      <DraftInput label="Value" rows={5} draft={value} onChange={setValue} />
      <Headers headers={headers} onChange={setHeaders} />
      <div class="controls">
        <Input
          label="Partition"
          type="number"
          placeholder="by key"
          value={partition}
          onChange={setPartition}
        />
        <Choice<Acks>
          label="acks"
          value={acks}
          options={[
            ['0', '0'],
            ['1', '1'],
            ['all', 'all'],
          ]}
          onChange={setAcks}
        />
        <button class="primary" aria-disabled={task.isBusy}>
          Produce
        </button>
      </div>
      <Outcome task={task} /> {task.result && <Receipt topic={topic} {...task.result} />}
    </Form>
  )
}

function Headers({
  headers,
  onChange,
}: {
  headers: Header[]
  onChange: (headers: Header[]) => void
}) {
  return (
    <>
      {headers.map((header, index) => (
        <>
          <div class="controls">
            <Input
              label={`Header ${index + 1} name`}
              value={header.key}
              onChange={(key) => onChange(headers.with(index, { ...header, key }))}
            />
            <button type="button" onClick={() => onChange(headers.toSpliced(index, 1))}>
              Remove header {index + 1}
            </button>
          </div>
          <DraftInput
            label={`Header ${index + 1} value`}
            rows={1}
            draft={header.value}
            onChange={(value) => onChange(headers.with(index, { ...header, value }))}
          />
        </>
      ))}
      <button
        type="button"
        class="link"
        onClick={() => onChange([...headers, { key: '', value: EMPTY }])}
      >
        Add a header
      </button>
    </>
  )
}

function Receipt({ topic, partition, offset, survival }: OfTopic & Produced) {
  return (
    <>
      {offset !== null && (
        <a href={href('messages', { topic, open: `${partition}-${offset}` })}>Show it</a>
      )}
      <h2>What it was sure to survive at that moment</h2>
      <SurvivalTable rows={survival} />
    </>
  )
}

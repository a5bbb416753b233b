/** One message in full. */
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { fromBase64, indentJson } from '../decode/bytes.ts'
import { AUTOMATIC, decodePlain } from '../decode/decode.ts'
import type { Decoding } from '../decode/decode.ts'
import { IfAllowed } from '../parts/actions.tsx'
import { Table } from '../parts/table.tsx'
import { Mark, Problem, Time } from '../parts/text.tsx'
import { read, useTask } from '../state/calls.ts'
import type { Task } from '../state/calls.ts'
import { SHOWN_BYTES_MAX } from '../state/contract.ts'
import type { Bytes, Message } from '../state/contract.ts'
import { number, size } from '../state/format.ts'
import { href, setParams } from '../state/route.ts'
import { Absent, Highlighted, useDecoded } from './content.tsx'
import type { ContentProps } from './content.tsx'
import { download } from '../state/download.ts'
import { TransactionNote } from './transaction.tsx'

const HEADER_BYTES_MAX = 3_000
const HEADERS_MAX = 200

/** How the address bar names a message. */
export function idOf({ partition, offset }: Message): string {
  return `${partition}-${offset}`
}

/** Loads one whole message, once. */
export function useMessage(topic: string, id: string): Task<Message> {
  const task = useTask<Message>()
  const [partition = 0, offset = 0] = id.split('-').map(Number)
  useEffect(() => task.run(() => read('record', { topic, partition, offset })), [])
  return task
}

export function Detail({
  topic,
  id,
  decoding,
  search,
}: {
  topic: string
  id: string
  decoding: Decoding
  search: RegExp | null
}) {
  const { result: message, error } = useMessage(topic, id)
  const heading = useRef<HTMLHeadingElement>(null)
  useEffect(() => {
    heading.current?.scrollIntoView({ block: 'nearest' })
  }, [])
  return (
    <section class="detail" aria-label="Message">
      <h2 ref={heading}>
        {message ? `Partition ${message.partition}, offset ${number(message.offset)}` : 'Message'}
      </h2>
      <Problem text={error} />
      <div class="controls">
        {message && <Time ms={message.timestampMs} />}
        <IfAllowed>
          {message && <a href={href('produce', { topic, copy: id })}>Send again</a>}
        </IfAllowed>
        <button class="link" onClick={() => setParams({ open: null })}>
          Close
        </button>
      </div>
      {message && (
        <>
          <TransactionNote transaction={message.transaction} />
          <Table
            label="Headers"
            rows={message.headers.slice(0, HEADERS_MAX)}
            empty="No headers."
            columns={[
              ['Header', (it) => headerName(it.key), 'code'],
              ['Value', (it) => headerText(it.value), 'code'],
            ]}
          />
          {message.headerCount > HEADERS_MAX && (
            <p class="soft">
              {HEADERS_MAX} of {number(message.headerCount)} headers shown.
            </p>
          )}
          <Part message={message} part="key" decoding={AUTOMATIC} search={search} />
          <Part message={message} part="value" decoding={decoding} search={search} />
        </>
      )}
    </section>
  )
}

/** @param bytes a multiple of 3, which base64 writes as 4 characters */
function cut(field: Bytes, bytes: number): Bytes {
  return { ...field, base64: field.base64.slice(0, (bytes / 3) * 4) }
}

function headerName(name: string): string {
  return name.slice(0, HEADER_BYTES_MAX) + (name.length > HEADER_BYTES_MAX ? '…' : '')
}

function headerText(value: Bytes | null) {
  if (!value?.size) return <span class="soft">{value ? '(empty)' : '(null)'}</span>
  return decodePlain(cut(value, HEADER_BYTES_MAX)).text + (value.size > HEADER_BYTES_MAX ? '…' : '')
}

function Part(props: ContentProps) {
  const { message, part, search } = props
  const field = message[part]
  const shown = useMemo(
    () => ({ ...message, [part]: field && cut(field, SHOWN_BYTES_MAX) }),
    [message],
  )
  const decoded = useDecoded({ ...props, message: shown })
  const text = useMemo(
    () => (decoded?.isJson ? indentJson(decoded.text) : decoded?.text),
    [decoded],
  )
  const title = <strong>{part === 'key' ? 'Key' : 'Value'}</strong>
  if (!field || !text)
    return (
      <p>
        {title} <Absent {...props} />
      </p>
    )
  return (
    <>
      <p>
        {title}{' '}
        <span class="soft">
          {decoded?.format}, {size(field.size)}
          {field.size > SHOWN_BYTES_MAX && `, the first ${size(SHOWN_BYTES_MAX)} shown`}.
        </span>{' '}
        {typeof decoded?.schemaId === 'number' && (
          <>
            <a href={href('schema', { id: decoded.schemaId })}>Schema {decoded.schemaId}</a>.{' '}
          </>
        )}
        <button
          class="link"
          onClick={() => download([fromBase64(field.base64)], `${idOf(message)}.${part}.bin`)}
        >
          Download {part}
        </button>
      </p>
      {decoded?.problem && (
        <p>
          <Mark tone="warn">{decoded.problem}</Mark>
        </p>
      )}
      <pre tabIndex={0}>
        <Highlighted text={text} search={search} />
      </pre>
    </>
  )
}

/** A key, value or header value while the user edits it. Null and empty are different choices. */
import {
  encodeNumber,
  fromBase64,
  fromHex,
  isNumberFormat,
  NUMBER_FORMATS,
  toBase64,
  toHex,
  toText,
} from '../decode/bytes.ts'
import type { NumberFormat } from '../decode/bytes.ts'
import { encodeBySchema } from '../decode/decode.ts'
import { Input, Select } from '../parts/controls.tsx'
import type { Bytes } from '../state/contract.ts'
import { session } from '../state/live.ts'

export interface Draft {
  readonly format: 'text' | 'hex' | 'null' | 'schema' | NumberFormat
  readonly text: string
  readonly schemaId: string
}

export const EMPTY: Draft = { format: 'text', text: '', schemaId: '' }

const FORMATS = [
  ['text', 'text'],
  ['hex', 'hex'],
  ['null', 'null'],
  ...NUMBER_FORMATS.map((it) => [it, it] as const),
  ['schema', 'JSON, encoded by a schema'],
] as const

/** Bytes that a text field would alter are edited as hex. */
export function draftOf(field: Bytes | null): Draft {
  if (field === null) return { ...EMPTY, format: 'null' }
  const bytes = fromBase64(field.base64)
  const text = toText(bytes)
  const isPlain = text !== null && !/(?![\n\t])\p{Cc}/u.test(text)
  return isPlain ? { ...EMPTY, text } : { ...EMPTY, format: 'hex', text: toHex(bytes) }
}

/** Base64, or null. */
export async function encodeDraft({ format, text, schemaId }: Draft): Promise<string | null> {
  if (format === 'null') return null
  if (isNumberFormat(format)) return toBase64(encodeNumber(format, text))
  if (format === 'schema') return toBase64(await encodeBySchema(Number(schemaId), text))
  return toBase64(format === 'hex' ? fromHex(text) : new TextEncoder().encode(text))
}

export function DraftInput({
  label,
  draft,
  rows,
  onChange,
}: {
  label: string
  draft: Draft
  rows: number
  onChange: (draft: Draft) => void
}) {
  const options = FORMATS.filter(([format]) => format !== 'schema' || session.value?.hasRegistry)
  const isNull = draft.format === 'null'
  return (
    <div class="draft">
      <label class="field">
        <span>{label}</span>
        <textarea
          aria-label={label}
          rows={rows}
          spellcheck={false}
          value={isNull ? '' : draft.text}
          placeholder={isNull ? '(null)' : '(empty)'}
          onInput={(event) =>
            onChange({
              ...draft,
              text: event.currentTarget.value,
              format: isNull ? 'text' : draft.format,
            })
          }
        />
      </label>
      <Select<Draft['format']>
        label={`${label} is`}
        value={draft.format}
        options={options}
        onChange={(format) => onChange({ ...draft, format })}
      />
      {draft.format === 'schema' && (
        <Input
          label="Schema id"
          type="number"
          value={draft.schemaId}
          onChange={(schemaId) => onChange({ ...draft, schemaId })}
        />
      )}
    </div>
  )
}

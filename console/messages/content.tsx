/** Shows the key or value of a message. Content is only ever rendered as text nodes. */
import { useEffect, useMemo, useState } from 'preact/hooks'
import { decodeBySchema, decodePlain } from '../decode/decode.ts'
import type { Decoded, Decoding } from '../decode/decode.ts'
import { spellingsOf } from '../state/contract.ts'
import type { Message } from '../state/contract.ts'
import { visible } from '../state/format.ts'

export interface ContentProps {
  message: Message
  part: 'key' | 'value'
  decoding: Decoding
  search: string
}

const EXCERPT_CHARS = 160
const CONTEXT_CHARS = 20
const MARKS_MAX = 200

/** Null for a null key or value. */
export function useDecoded({ message, part, decoding }: ContentProps): Decoded | null {
  const field = message[part]
  const plain = useMemo(() => field && decodePlain(field, decoding.format), [field, decoding])
  const [better, setBetter] = useState<{ replaces: Decoded | null; decoded: Decoded } | null>(null)
  useEffect(() => {
    let isCurrent = true
    void decodeBySchema(message, part, decoding).then((decoded) => {
      if (decoded && isCurrent) setBetter({ replaces: plain, decoded })
    })
    return () => void (isCurrent = false)
  }, [plain])
  return better?.replaces === plain ? better.decoded : plain
}

export function Absent({ message, part }: ContentProps) {
  const isTombstone = part === 'value' && message.key !== null
  return (
    <span class="soft">
      {message[part] ? '(empty)' : isTombstone ? '(null: a tombstone for this key)' : '(null)'}
    </span>
  )
}

/** One line, which begins shortly before the first match. */
export function Excerpt(props: ContentProps) {
  const text = useDecoded(props)?.text
  if (!text) return <Absent {...props} />
  const start = Math.max(0, text.indexOf(spellingIn(text, props.search)) - CONTEXT_CHARS)
  const end = start + EXCERPT_CHARS
  return (
    <>
      {start > 0 && '…'}
      <Highlighted text={text.slice(start, end)} search={props.search} />
      {end < text.length && '…'}
    </>
  )
}

function spellingIn(text: string, search: string): string {
  return spellingsOf(search).find((it) => text.includes(it)) ?? search
}

export function Highlighted({ text, search: given }: { text: string; search: string }) {
  const search = spellingIn(text, given)
  const pieces = search === '' ? [text] : text.split(search)
  if (pieces.length > MARKS_MAX) pieces.push(pieces.splice(MARKS_MAX).join(search))
  return (
    <>
      {pieces.map((piece, index) => (
        <>
          {index > 0 && <mark>{visible(search)}</mark>}
          {visible(piece)}
        </>
      ))}
    </>
  )
}

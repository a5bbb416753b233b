/** Shows the key or value of a message. Content is only ever rendered as text nodes. */
import { useEffect, useMemo, useState } from 'preact/hooks'
import { decodeBySchema, decodePlain } from '../decode/decode.ts'
import type { Decoded, Decoding } from '../decode/decode.ts'
import type { Message } from '../state/contract.ts'

export interface ContentProps {
  message: Message
  part: 'key' | 'value'
  decoding: Decoding
  /** What to mark. Its one group is the whole match. */
  search: RegExp | null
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
  const start = Math.max(0, (props.search ? text.search(props.search) : 0) - CONTEXT_CHARS)
  const end = start + EXCERPT_CHARS
  return (
    <>
      {start > 0 && '…'}
      <Highlighted text={text.slice(start, end)} search={props.search} />
      {end < text.length && '…'}
    </>
  )
}

export function Highlighted({ text, search }: Pick<ContentProps, 'search'> & { text: string }) {
  // Every second piece is a match.
  const pieces = search ? text.split(search) : [text]
  if (pieces.length > 2 * MARKS_MAX) pieces.push(pieces.splice(2 * MARKS_MAX).join(''))
  return <>{pieces.map((it, index) => (index % 2 ? <mark>{it}</mark> : it))}</>
}

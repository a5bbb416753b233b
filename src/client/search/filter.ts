/**
 * The filter of a record search, and the messages about a search that the command line and the
 * console both show. Pure.
 */

/** A header by its name, or a field by its path. Without a value it only has to be there. */
export interface Named {
  readonly name: string
  readonly value?: string | undefined
}

/** A record matches if all conditions hold. */
export interface Filter {
  /** Occurs in the key, the value or a header, as stored or as shown. */
  readonly text?: string | undefined
  /** The whole key, as stored or as shown. */
  readonly key?: string | undefined
  readonly headers?: readonly Named[] | undefined
  /** Fields of the decoded value; see `field.ts` for paths. */
  readonly fields?: readonly Named[] | undefined
  readonly sinceMs?: number | undefined
  /** Exclusive. */
  readonly untilMs?: number | undefined
  /** Holds for all text but the paths of fields. */
  readonly ignoresCase?: boolean | undefined
}

/** Reads `name` or `name=value`. The value may be empty, and may contain `=`. */
export function parseNamed(text: string): Named {
  const at = text.indexOf('=')
  return at < 0 ? { name: text } : { name: text.slice(0, at), value: text.slice(at + 1) }
}

export function hasConditions({ text, key, headers, fields, sinceMs, untilMs }: Filter): boolean {
  const isNamed = Boolean(text || headers?.length || fields?.length)
  return isNamed || (key ?? sinceMs ?? untilMs) !== undefined
}

/** Why no record can match, or null. */
export function whyImpossible({ fields, sinceMs = 0, untilMs = Infinity }: Filter): string | null {
  if (untilMs <= sinceMs) return 'Cannot search: the range of time must end after it begins'
  return fields?.some(({ name }) => name === '')
    ? 'Cannot search a field without a path: wanted such as customer.id=7'
    : null
}

/** For each path that was looked up in a decoded value, whether any had it, or its Avro schema did. */
export type PathsSeen = Record<string, boolean>

export function joinPaths(...parts: PathsSeen[]): PathsSeen {
  const entries = parts.flatMap((it) => Object.entries(it))
  return Object.fromEntries([...entries, ...entries.filter(([, isSeen]) => isSeen)])
}

/**
 * What a search has to admit besides its result: records that it could not judge, and paths that
 * are probably misspelt.
 */
export function doubtsOf(undecoded: number, paths: PathsSeen): string[] {
  const absent = Object.keys(paths).filter((path) => !paths[path])
  const doubts = absent.map((path) => `No record that was decoded has the field "${path}"`)
  if (undecoded === 0) return doubts
  const records = `${undecoded.toLocaleString('en-US')} ${undecoded === 1 ? 'record' : 'records'}`
  return [`${records} could not be decoded, and may match too`, ...doubts]
}

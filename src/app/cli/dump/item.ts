/** Defines an item, which is one line of the output of `dump`, and formats it as text or JSON. */
import { plainJson } from '#client/decoding/internal'

/** One line of output. Fields are printed in order, starting with `kind`. */
export type Item = { readonly kind: string } & Readonly<Record<string, unknown>>

/** An item that reports damage and makes the command fail. */
export function problem(message: string, position?: number): Item {
  return { kind: 'problem', ...(position !== undefined && { position }), message }
}

/** One line of JSON, without the newline. */
export function itemToJson(item: Item): string {
  return JSON.stringify(item, plainJson)
}

/**
 * Formats an item as text: `kind`, then names and values. Records are indented below their batch.
 */
export function itemToText({ kind, ...fields }: Item): string {
  // A record that has both its bytes and their meaning shows the bytes only in JSON.
  const hidden = 'value' in fields && 'payload' in fields ? ['key', 'payload'] : []
  const shown = Object.entries(fields)
    .filter(([name]) => !hidden.includes(name))
    .map(([name, value]) => `${name}: ${valueText(value)}`)
  const line = `${kind} ${shown.join(' ')}`
  return kind === 'record' || kind === 'control' ? `| ${line}` : line
}

function valueText(value: unknown): string {
  return typeof value === 'string' && /^[\w./:+@%-]+$/.test(value)
    ? value
    : (JSON.stringify(value, plainJson) ?? 'null')
}

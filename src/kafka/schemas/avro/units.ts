/**
 * The unit of the number that each logical type stores. See "Logical Types" in Avro's specification
 * 1.12.
 */
import { JsonNumber } from '../json-text.ts'
import type { Branch } from './types.ts'

const WITH_UNIT = [
  /^decimal on (bytes|fixed)$/,
  /^big-decimal on bytes$/,
  /^(date|time-millis) on int$/,
  /^(time-micros|(local-)?timestamp-(millis|micros|nanos)) on long$/,
]

/** Such as `timestamp-millis` or `decimal with scale 2`. Null if the type names no unit. */
export function unitOf({ kind, properties }: Branch): string | null {
  const name = properties.get('logicalType')
  if (typeof name !== 'string' || !WITH_UNIT.some((it) => it.test(`${name} on ${kind}`)))
    return null
  if (name !== 'decimal') return name
  const scale = properties.get('scale')
  // Some writers put the scale in quotes.
  return `decimal with scale ${scale instanceof JsonNumber ? scale.value : Number(scale ?? 0)}`
}

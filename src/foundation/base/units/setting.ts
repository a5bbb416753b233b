/** Converts a setting's value between what people write (`7d`, `1GiB`) and Kafka's plain number. */
import { durationText, exactDuration, exactSize, sizeText } from './quantity.ts'

const UNIT_MS = { milliseconds: 1n, seconds: 1000n, minutes: 60_000n, hours: 3_600_000n } as const

export type SettingUnit = keyof typeof UNIT_MS | 'bytes'

const INT64_MAX = 2n ** 63n - 1n

/** Rates count as bytes: `10MB` is that much per second. */
const BYTES_KEY =
  /\.(bytes(\.per\.second|\.between\.snapshots)?|(buffer|receive)\.size|throttled\.rate)$/

/** The unit in which Kafka counts a key, which its name tells. Null: it is no duration and no size. */
export function unitOfSetting(key: string): SettingUnit | null {
  const word = key.slice(key.lastIndexOf('.') + 1)
  if (word === 'ms') return 'milliseconds'
  if (word === 'seconds' || word === 'minutes' || word === 'hours') return word
  return BYTES_KEY.test(key) ? 'bytes' : null
}

/**
 * The value as Kafka takes it: `604800000` for `retention.ms` and `7d`. Only a number with a unit is
 * converted. Any other text is returned as it is, for the cluster to judge.
 *
 * @throws RangeError for a unit of the wrong kind, a fraction of the key's unit, or more than 64 bits
 */
export function plainSetting(key: string, text: string): string {
  const unit = unitOfSetting(key)
  const written = text.trim()
  const hasUnit = /^[+-]?\.?\d/.test(written) && Number.isNaN(Number(written))
  // `${…}` is filled in later, by a configuration provider.
  if (unit === null || !hasUnit || written.includes('${')) return text
  const refusal = (wanted: string): RangeError =>
    new RangeError(`Cannot set ${key}: found '${written}', wanted ${wanted}`)

  const exact = unit === 'bytes' ? exactSize(written) : exactDuration(written)
  if (exact === null) {
    const kind =
      unit === 'bytes'
        ? 'a size such as 512KiB, 100MB or 1.5GiB'
        : 'a duration such as 30s, 1h30m or 7d'
    throw refusal(`a number of ${unit}, or ${kind}`)
  }
  const divisor = exact.denominator * (unit === 'bytes' ? 1n : UNIT_MS[unit])
  if (exact.numerator % divisor !== 0n) throw refusal(`a whole number of ${unit}`)
  const value = exact.numerator / divisor
  if (value > INT64_MAX) throw refusal(`at most ${INT64_MAX} ${unit}`)
  return String(value)
}

/**
 * The value as people write it: `7d` for `retention.ms` and `604800000`. {@link plainSetting} turns it
 * back into the same number. Null if there is no such form that is short.
 */
export function readableSetting(key: string, value: string | null): string | null {
  const unit = unitOfSetting(key)
  if (unit === null || value === null || !/^\d{1,19}$/.test(value)) return null
  return unit === 'bytes' ? sizeText(BigInt(value)) : durationText(BigInt(value) * UNIT_MS[unit])
}

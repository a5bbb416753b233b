/** Reads and writes durations and sizes. The arithmetic is exact, because settings have 64 bits. */

/** Milliseconds or bytes, as a fraction. */
export interface Exact {
  readonly numerator: bigint
  readonly denominator: bigint
}

/** Largest first: the symbol, its milliseconds, and all its spellings. */
const TIME_UNITS = [
  ['d', 86_400_000n, /^(d|days?)$/],
  ['h', 3_600_000n, /^(h|hours?)$/],
  ['m', 60_000n, /^(m|min(ute)?s?)$/],
  ['s', 1000n, /^(s|sec(ond)?s?)$/],
  ['ms', 1n, /^(ms|milliseconds?)$/],
] as const

/** The letters of kilo to exa. `GB` is a power of 1000, `GiB` one of 1024. */
const SIZE_PREFIXES = 'KMGTPE'

/** Bounds the work that a text can cause. */
const LENGTH_MAX = 100

function times(decimal: string, factor: bigint): Exact {
  const [whole = '', fraction = ''] = decimal.split('.')
  return {
    numerator: BigInt(whole + fraction) * factor,
    denominator: 10n ** BigInt(fraction.length),
  }
}

/** Reads `200ms`, `1.5h`, `1h30m` or `7 days`: each part has a unit, the larger first. Null if invalid. */
export function exactDuration(text: string): Exact | null {
  if (text.length > LENGTH_MAX || !/^\d(.*[a-z])?$/.test(text)) return null
  let sum: Exact = { numerator: 0n, denominator: 1n }
  let previous = -1
  for (const part of text.split(/(?<=[a-z]) ?(?=\d)/)) {
    const [, decimal = '', word = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+)$/.exec(part) ?? []
    const index = TIME_UNITS.findIndex(([, , spellings]) => spellings.test(word))
    const unit = TIME_UNITS[index]
    if (unit === undefined || index <= previous) return null
    previous = index
    const { numerator, denominator } = times(decimal, unit[1])
    sum = {
      numerator: sum.numerator * denominator + numerator * sum.denominator,
      denominator: sum.denominator * denominator,
    }
  }
  return sum
}

/** Reads `512B`, `10MB` or `1.5 GiB`. Null if invalid. `1m` and `1Mb` are, as they may mean other things. */
export function exactSize(text: string): Exact | null {
  if (text.length > LENGTH_MAX) return null
  const [, decimal, prefix, binary] = /^(\d+(?:\.\d+)?) ?(?:([kKMGTPE])(i)?)?B$/.exec(text) ?? []
  if (decimal === undefined) return null
  const power = prefix === undefined ? 0 : SIZE_PREFIXES.indexOf(prefix.toUpperCase()) + 1
  return times(decimal, (binary === undefined ? 1000n : 1024n) ** BigInt(power))
}

function rounded(exact: Exact | null): number | null {
  if (exact === null) return null
  return Number((2n * exact.numerator + exact.denominator) / (2n * exact.denominator))
}

/** Parses `1500`, `200ms`, `30s`, `1h30m` or `7 days` into milliseconds; null if invalid. */
export function parseDuration(text: string): number | null {
  return rounded(exactDuration(/^[\d.]+$/.test(text) ? `${text}ms` : text))
}

/** Parses `1500`, `10MB` or `1.5 GiB` into bytes; null if invalid. */
export function parseSize(text: string): number | null {
  return rounded(exactSize(/^[\d.]+ ?$/.test(text) ? `${text}B` : text))
}

/** `7d`, `1h30m`: exactly this duration. Null if that takes more than two units. */
export function durationText(durationMs: bigint): string | null {
  const parts: string[] = []
  let restMs = durationMs
  for (const [symbol, unitMs] of TIME_UNITS) {
    if (restMs >= unitMs) parts.push(`${restMs / unitMs}${symbol}`)
    restMs %= unitMs
  }
  return parts.length === 0 || parts.length > 2 ? null : parts.join('')
}

/** `1GiB`, `1.5GB`: exactly this size. Null if that takes more than three digits and one decimal. */
export function sizeText(sizeBytes: bigint): string | null {
  for (let power = SIZE_PREFIXES.length; power > 0; power--) {
    for (const [step, suffix] of [[1024n, 'iB'] as const, [1000n, 'B'] as const]) {
      const unit = step ** BigInt(power)
      const tenths = (sizeBytes * 10n) / unit
      if (tenths * unit === sizeBytes * 10n && tenths >= 10n && tenths < 10_000n)
        return `${Number(tenths) / 10}${SIZE_PREFIXES.charAt(power - 1)}${suffix}`
    }
  }
  return null
}

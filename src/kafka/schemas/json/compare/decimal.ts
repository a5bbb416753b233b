/** Exact arithmetic on JSON's numbers. A double cannot tell 9223372036854775807 from its neighbours. */
import type { JsonNumber } from '../../json-text.ts'

/** `sign * digits * 10 ** exponent`. The digits neither begin nor end with 0, so each number has one form. */
export interface Decimal {
  readonly sign: number
  readonly digits: string
  readonly exponent: bigint
}

export function decimalOf({ text }: JsonNumber): Decimal {
  const [mantissa = '', power = '0'] = text.split(/e/i)
  const [whole = '', fraction = ''] = mantissa.split('.')
  const padded = (whole + fraction).replace(/^-?0*/, '')
  let end = padded.length
  while (padded[end - 1] === '0') end -= 1
  if (end === 0) return { sign: 0, digits: '', exponent: 0n }
  return {
    sign: text.startsWith('-') ? -1 : 1,
    digits: padded.slice(0, end),
    exponent: BigInt(power) + BigInt(padded.length - end - fraction.length),
  }
}

/** Negative if `a` is less than `b`, 0 if they are equal, and else positive. */
export function compareDecimals(a: Decimal, b: Decimal): number {
  if (a.sign !== b.sign) return a.sign - b.sign
  const magnitudes = a.exponent - b.exponent + BigInt(a.digits.length - b.digits.length)
  if (magnitudes !== 0n) return magnitudes > 0n ? a.sign : -a.sign
  if (a.digits === b.digits) return 0
  return a.digits > b.digits ? a.sign : -a.sign
}

export function isMultiple(number: Decimal, divisor: Decimal): boolean {
  if (number.sign === 0) return true
  const zeros = number.exponent - divisor.exponent
  if (divisor.sign === 0 || zeros < 0n) return false
  // Zeros only add the factors 2 and 5, and the divisor has fewer than four of those for each digit.
  const useful = BigInt(4 * divisor.digits.length)
  const scaled = BigInt(number.digits) * 10n ** (zeros < useful ? zeros : useful)
  return scaled % BigInt(divisor.digits) === 0n
}

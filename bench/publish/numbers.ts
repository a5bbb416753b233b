/** How the page and the chart write figures. */
import type { Pair } from './selection.ts'

/** Three digits: no figure here is more certain than that. */
export function numberText(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 })
}

/** Highwater divided by the reference. */
export function ratioOf({ ours, theirs }: Pair): number {
  return ours / theirs
}

/** Two decimals, or more where those would hide a small ratio. */
export function ratioText(ratio: number): string {
  return ratio > 0 && ratio < 0.1 ? ratio.toPrecision(2) : ratio.toFixed(2)
}

export function percentText(share: number): string {
  return `${Math.round(share * 100)} %`
}

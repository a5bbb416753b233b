/** Figures that the browser samples while it shows them. parts/last-hour.tsx has those that the nodes remember. */
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Point } from './contract.ts'
import { outage } from './live.ts'

export type Sample = Readonly<Point>

const SAMPLES_MAX = 300
const RATE_SAMPLES = 15

/** One sample a second, for five minutes, and the current value last. */
export function useHistory(value: number | null): readonly Sample[] {
  const latest = useRef(value)
  latest.current = value
  const [samples, setSamples] = useState<Sample[]>([{ atMs: Date.now(), value }])
  useEffect(() => {
    const timer = setInterval(() => {
      const isLive = !document.hidden && outage.value === null
      const sample = { atMs: Date.now(), value: isLive ? latest.current : null }
      setSamples((old) => [...old.slice(1 - SAMPLES_MAX), sample])
    }, 1_000)
    return () => clearInterval(timer)
  }, [])
  return [...samples, { atMs: Date.now(), value }]
}

/** The recent change per second; null while there are too few samples without a gap. */
export function rateOf(samples: readonly Sample[]): number | null {
  const recent = samples.slice(-RATE_SAMPLES)
  const [first, last] = [recent[0], recent.at(-1)]
  if (!first || !last || recent.length < 4 || recent.some(({ value }) => value === null))
    return null
  return (((last.value ?? 0) - (first.value ?? 0)) * 1_000) / (last.atMs - first.atMs)
}

/** How often the value has fallen in the samples that {@link rateOf} uses. */
export function fallsIn(samples: readonly Sample[]): number {
  const values = samples.slice(-RATE_SAMPLES).map(({ value }) => value ?? 0)
  return values.filter((value, index) => value < (values[index - 1] ?? value)).length
}

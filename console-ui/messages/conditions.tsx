/**
 * The conditions of a search. The address holds them: `q`, `key`, `since`, `until`, `case=any`, and
 * `field`, `field2` … and `header`, `header2` … as `name=value`.
 */
import { useState } from 'preact/hooks'
import { parseNamed } from '#client/search'
import type { Filter, Named } from '#client/search'
import { ParamInput, Tick } from '../parts/controls.tsx'
import { TimeInput } from '../parts/position.tsx'
import { setParams, useNumberParam, useParams } from '../state/route.ts'

const SUFFIXES = ['', '2', '3', '4', '5']

export function useFilter(): Filter {
  const params = useParams()
  const all = (name: string): Named[] =>
    SUFFIXES.flatMap((suffix) => params.get(name + suffix) || []).map(parseNamed)
  return {
    text: params.get('q') || undefined,
    key: params.get('key') || undefined,
    fields: all('field'),
    headers: all('header'),
    sinceMs: useNumberParam('since') ?? undefined,
    untilMs: useNumberParam('until') ?? undefined,
    ignoresCase: params.get('case') === 'any',
  }
}

/** Local midnight. It goes by the calendar, because a day can have 23 or 25 hours. */
function midnightMs(daysAgo: number): number {
  return new Date().setHours(-24 * daysAgo, 0, 0, 0)
}

/** On a phone they begin folded, to leave room for the records. */
export function Conditions() {
  const [isWide] = useState(() => matchMedia('(width >= 44rem)').matches)
  const { key, fields, headers, sinceMs, untilMs } = useFilter()
  const used = [key, fields, headers, sinceMs, untilMs].flat().filter((it) => it !== undefined)
  const params = useParams()
  /** One empty input follows the last that is filled. */
  const inputs = (name: string, label: string, placeholder: string) =>
    SUFFIXES.slice(0, SUFFIXES.findLastIndex((it) => params.has(name + it)) + 2).map((suffix) => (
      <ParamInput
        key={name + suffix}
        name={name + suffix}
        type="text"
        label={`${label} ${suffix}`.trim()}
        placeholder={placeholder}
      />
    ))
  return (
    <details open={isWide} aria-label="Conditions that must all hold">
      <summary>Key, fields, headers and time{used.length > 0 && `: ${used.length} set`}</summary>
      <div class="controls conditions">
        <ParamInput name="key" type="text" label="Exact key" />
        {inputs('field', 'Field', 'customer.id=7')}
        {inputs('header', 'Header', 'name=value')}
      </div>
      <div class="controls">
        <TimeInput name="since" label="Since, local time" isOptional />
        <TimeInput name="until" label="Before" isOptional />
        {['Today', 'Yesterday'].map((day, daysAgo) => {
          const isChosen = sinceMs === midnightMs(daysAgo) && untilMs === midnightMs(daysAgo - 1)
          const toggle = (): void =>
            setParams(
              isChosen
                ? { since: null, until: null }
                : { since: midnightMs(daysAgo), until: midnightMs(daysAgo - 1) },
            )
          return (
            <button aria-pressed={isChosen} onClick={toggle}>
              {day}
            </button>
          )
        })}
        <Tick
          label="Ignore case"
          value={params.get('case') === 'any'}
          onChange={(ignores) => setParams({ case: ignores ? 'any' : null })}
        />
      </div>
    </details>
  )
}

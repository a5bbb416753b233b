/** Choosing a place in a log. The parameters `from` and `at` of the address hold it. */
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Position } from '../state/contract.ts'
import { setParams, useChoiceParam, useNumberParam } from '../state/route.ts'
import { Field, ParamInput, Select } from './controls.tsx'

const KINDS = ['end', 'start', 'offset', 'time'] as const
const NAMES = { end: 'the newest', start: 'the oldest', offset: 'an offset', time: 'a time' }
const HOUR_MS = 3_600_000

export function usePosition(): Position {
  const kind = useChoiceParam('from', KINDS)
  const at = useNumberParam('at') ?? 0
  if (kind === 'offset') return { kind, offset: at }
  return kind === 'time' ? { kind, timestampMs: at } : { kind }
}

/** `names` has the text of each kind that is offered. */
export function PositionInput({
  label,
  names = NAMES,
}: {
  label: string
  names?: Partial<typeof NAMES>
}) {
  const position = usePosition()
  const choose = (from: string): void => {
    const anHourAgo = new Date(Date.now() - HOUR_MS).setSeconds(0, 0)
    setParams({ from, at: from === 'time' ? anHourAgo : null })
  }
  return (
    <>
      <Select
        label={label}
        value={position.kind}
        options={Object.entries(names)}
        onChange={choose}
      />
      {position.kind === 'offset' && (
        <ParamInput name="at" type="number" label="Offset" placeholder="0" />
      )}
      {position.kind === 'time' && <TimeInput name="at" label="Local time" />}
    </>
  )
}

interface TimeProps {
  name: string
  label: string
  /** An empty field removes the parameter. */
  isOptional?: boolean
}

/** The address holds milliseconds since 1970, so a link means the same in every time zone. */
export function TimeInput({ name, label, isOptional }: TimeProps) {
  const ms = useNumberParam(name)
  const input = useRef<HTMLInputElement>(null)
  // A time that is half typed has no value, so the address must not overwrite it.
  useLayoutEffect(() => {
    if (input.current === null || input.current === document.activeElement) return
    input.current.value = ms === null ? '' : new Date(ms).toLocaleString('sv').replace(' ', 'T')
  }, [ms])
  const take = (text: string): void => {
    const at = new Date(text).getTime()
    if (at >= 0 || isOptional) setParams({ [name]: at >= 0 ? at : null })
  }
  return (
    <Field label={label}>
      <input
        ref={input}
        type="datetime-local"
        step={1}
        required={!isOptional}
        onChange={(event) => take(event.currentTarget.value)}
      />
    </Field>
  )
}

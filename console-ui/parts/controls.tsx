/** Form controls. All are native elements, so the keyboard and screen readers work by themselves. */
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { setParams, useParam, useParams } from '../state/route.ts'
import { whyNoNumber } from '../state/whole-number.ts'
import { Problem } from './text.tsx'
import type { Parent } from './text.tsx'

export const TYPING_PAUSE_MS = 250

interface Control<T> {
  label: string
  value: T
  onChange: (value: T) => void
}

type Options<T> = ReadonlyArray<readonly [value: T, text: string]>
type InputType = 'text' | 'search' | 'number' | 'datetime-local' | 'password'

export function Field({ label, children }: Parent & { label: string }) {
  return (
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  )
}

export function Input({
  label,
  value,
  onChange,
  type = 'text',
  placeholder = '',
  onCommit,
}: Control<string> & { type?: InputType; placeholder?: string; onCommit?: () => void }) {
  // A browser's own field for numbers takes `1e3`, and gives no text at all for `1,000`.
  const isNumber = type === 'number'
  const kind = (isNumber ? { inputMode: 'numeric' } : { type }) as { type: 'text' }
  const problem = isNumber ? whyNoNumber(value) : null
  return (
    <Field label={label}>
      <input
        {...kind}
        ref={(input) => input?.setCustomValidity(problem ?? '')}
        aria-invalid={problem !== null}
        value={value}
        placeholder={placeholder}
        spellcheck={false}
        autocomplete={type === 'password' ? 'new-password' : undefined}
        onInput={(event) => onChange(event.currentTarget.value)}
        onChange={() => onCommit?.()}
      />
    </Field>
  )
}

/** An input that writes to the address bar when the user pauses, leaves it or presses Enter. */
export function ParamInput({
  name,
  ...rest
}: {
  name: string
  label: string
  type: InputType
  placeholder?: string
}) {
  const value = useParam(name)
  const [draft, setDraft] = useState<string | null>(null)
  useEffect(() => {
    if (draft === null) return undefined
    const timer = setTimeout(() => {
      setParams({ [name]: draft })
      setDraft((newest) => (newest === draft ? null : newest))
    }, TYPING_PAUSE_MS)
    return () => clearTimeout(timer)
  }, [name, draft])
  const commit = (): void => {
    if (draft !== null) setParams({ [name]: draft })
  }
  return <Input {...rest} value={draft ?? value} onChange={setDraft} onCommit={commit} />
}

/** Renders its children unless one of these parameters of the address is no whole number. */
export function IfNumbers({ names, children }: Parent & { names: readonly string[] }) {
  const params = useParams()
  const problem = names.map((name) => whyNoNumber(params.get(name) ?? '')).find(Boolean)
  return problem ? <Problem text={`${problem}.`} /> : <>{children}</>
}

export function Search({ label }: { label: string }) {
  return <ParamInput name="q" type="search" label={label} />
}

export function Select<T extends string>({
  label,
  value,
  options,
  onChange,
}: Control<T> & { options: Options<T> }) {
  return (
    <Field label={label}>
      <select
        aria-label={label}
        value={value}
        onChange={(event) => onChange(event.currentTarget.value as T)}
      >
        {options.map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    </Field>
  )
}

/** Radio buttons in a row. */
export function Choice<T>({
  label,
  value,
  options,
  onChange,
}: Control<T> & { options: Options<T> }) {
  const name = useId()
  return (
    <fieldset class="choice">
      <legend>{label}</legend>
      {options.map(([option, text]) => (
        <label key={text}>
          <input
            type="radio"
            name={name}
            checked={option === value}
            onChange={() => onChange(option)}
          />
          {text}
        </label>
      ))}
    </fieldset>
  )
}

export function Tick({ label, value, onChange }: Control<boolean>) {
  return (
    <label class="tick">
      <input type="checkbox" checked={value} onChange={() => onChange(!value)} />
      {label}
    </label>
  )
}

export function Form({ onSubmit, children }: Parent & { onSubmit: () => void }) {
  const submit = (event: Event): void => {
    event.preventDefault()
    onSubmit()
  }
  return <form onSubmit={submit}>{children}</form>
}

/** Open for as long as it is rendered. */
export function Dialog({
  title,
  isWide,
  onClose,
  children,
}: Parent & { title: string; isWide?: boolean; onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog ref={dialog} class={isWide ? 'wide' : undefined} aria-label={title} onClose={onClose}>
      <h2 class="large">{title}</h2>
      {children}
      <p>
        <button onClick={() => dialog.current?.close()}>Close</button>
      </p>
    </dialog>
  )
}

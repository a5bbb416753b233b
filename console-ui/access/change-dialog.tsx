/** The dialog of every change of access: a form, and below it what the change would do. */
import { useEffect, useState } from 'preact/hooks'
import { IfAllowed, Outcome } from '../parts/actions.tsx'
import { Confirm } from '../parts/confirm.tsx'
import { Input, Select } from '../parts/controls.tsx'
import { Mark, Unknown } from '../parts/text.tsx'
import { ask, change, useTask } from '../state/calls.ts'
import type { AccessDone, AccessForms, Done, Questions } from '../state/contract.ts'
import { Store, useStore } from '../state/store.ts'

/** The third item is a hint, or the options of a list. */
export type FormField = readonly [key: string, label: string, hint?: string | readonly string[]]

interface Change<Name extends keyof AccessForms = keyof AccessForms> {
  /** Also the text of the button that confirms. */
  title: string
  name: Name
  form: AccessForms[Name]
  fields?: readonly FormField[]
}

const TYPING_PAUSE_MS = 200

/** It is kept outside of the rows, because a change may remove its own row. */
const opened = new Store<Change | null>(null)

/** Opens the dialog. With `text` it looks like a link, for a row. */
export function ChangeButton<Name extends keyof AccessForms>({
  text,
  ...rest
}: Change<Name> & { text?: string }) {
  return (
    <IfAllowed>
      <button class={text && 'link'} onClick={() => opened.set(rest)}>
        {text ?? rest.title}
      </button>{' '}
    </IfAllowed>
  )
}

/** A page that has a {@link ChangeButton} renders this once. */
export function OpenChange() {
  const current = useStore(opened)
  useEffect(() => () => opened.set(null), [])
  return current && <ChangeDialog {...current} />
}

function ChangeDialog({ title, name, form: first, fields = [] }: Change) {
  const [form, setForm] = useState(first as Record<string, string>)
  const [secrets, setSecrets] = useState<AccessDone['secrets']>()
  const plan = usePlan(name, form)
  // A form that is complete as it opens shows its refusal at once. A password may stay empty.
  const awaitsInput =
    plan.form === first &&
    fields.some(([key]) => key !== 'password' && !(first as typeof form)[key])
  return (
    <Confirm
      title={title}
      action={title}
      isReady={plan.isReady}
      isHarmless={!/^(delete|remove|abort)/.test(name) && !plan.warnings?.length}
      onClose={() => opened.set(null)}
      onConfirm={async () => {
        const answer = await change(name, form as never)
        setSecrets(answer.secrets)
        return answer
      }}
      outcome={secrets && <Secrets secrets={secrets} />}
    >
      <div class="controls">
        {fields.map(([key, label, hint = '']) => {
          const onChange = (value: string): void => setForm((old) => ({ ...old, [key]: value }))
          const control = { label, value: form[key] ?? '', onChange }
          return typeof hint === 'string' ? (
            <Input {...control} type={key === 'password' ? key : 'text'} placeholder={hint} />
          ) : (
            <Select {...control} options={hint.map((it) => [it, it])} />
          )
        })}
      </div>
      <div aria-live="polite">
        {plan.lines?.map((it) => (
          <p>{it}.</p>
        ))}
        {plan.warnings?.map((it) => (
          <p>
            <Mark tone="warn">{it}.</Mark>
          </p>
        ))}
        <Unknown reasons={plan.problem && !awaitsInput ? [plan.problem] : []} />
      </div>
    </Confirm>
  )
}

/** `form` is the one that the plan answers. */
type Plan = Partial<Questions['planAccess']['value']> & { problem?: string; form?: object }

/** The previous plan stays until the next one is there. `isReady`: it is the plan of this form, and possible. */
function usePlan(name: keyof AccessForms, form: object): Plan & { isReady: boolean } {
  const sent = { ...form, password: '' }
  const request = JSON.stringify(sent)
  const [[answered, plan], setPlan] = useState<[string, Plan]>(['', {}])
  useEffect(() => {
    let isWanted = true
    const load = async (): Promise<void> => {
      const next = await ask('planAccess', { change: name, form: sent }).catch((error: Error) => ({
        problem: error.message,
      }))
      if (isWanted) setPlan([request, { ...next, form }])
    }
    const timer = setTimeout(() => void load(), answered ? TYPING_PAUSE_MS : 0)
    return () => {
      isWanted = false
      clearTimeout(timer)
    }
  }, [request])
  return { ...plan, isReady: answered === request && !plan.problem }
}

function Secrets({ secrets }: Required<Pick<AccessDone, 'secrets'>>) {
  return (
    <>
      <p>
        <Mark tone="warn">Copy the password now: it cannot be shown again.</Mark>
      </p>
      {secrets.map(([title, text]) => (
        <ToCopy title={title} text={text} />
      ))}
    </>
  )
}

/** A page has a clipboard only on loopback or with HTTPS. Elsewhere, one click selects the text. */
function ToCopy({ title, text }: { title: string; text: string }) {
  const task = useTask<Done>()
  const copy = () => navigator.clipboard.writeText(text).then(() => ({ done: 'Copied' }))
  return (
    <>
      <div class="to-copy">
        <h3>{title}</h3>
        <Outcome task={task} />
        {isSecureContext && (
          <button aria-label={`Copy: ${title}`} onClick={() => task.run(copy)}>
            Copy
          </button>
        )}
      </div>
      <pre class="whole" tabIndex={0}>
        {text}
      </pre>
    </>
  )
}

/** The one dialog for actions that destroy something. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { useTask } from '../state/calls.ts'
import type { Done } from '../state/contract.ts'
import { Outcome } from './actions.tsx'
import { Dialog, Form, Input } from './controls.tsx'
import type { Parent } from './text.tsx'

interface Props extends Parent {
  title: string
  /** The text of the button, such as "Delete the topic". */
  action: string
  /** If given, the user must type it. Ask for it where data is lost for good. */
  name?: string | undefined
  /** False while it is not known what would be lost, or if nothing can be done. */
  isReady?: boolean
  /** The same dialog, for a change that destroys nothing. */
  isHarmless?: boolean
  /** Shown below the outcome. */
  outcome?: ComponentChildren
  onConfirm: () => Promise<Done>
  /** `isDone`: the action succeeded. */
  onClose: (isDone: boolean) => void
}

/**
 * The children say what will be lost. The outcome takes their place, so render the dialog outside
 * of what the action removes from the page.
 */
export function Confirm({ title, action, name, isReady = true, children, ...on }: Props) {
  const [typed, setTyped] = useState('')
  const task = useTask<Done>()
  const isLocked = !isReady || (name !== undefined && typed !== name)
  return (
    <Dialog title={title} onClose={() => on.onClose(task.result !== undefined)}>
      {!task.result && (
        <>
          {children}
          <Form onSubmit={() => isLocked || task.run(on.onConfirm)}>
            <div class="controls">
              {name !== undefined && (
                <Input label={`Type "${name}" to confirm`} value={typed} onChange={setTyped} />
              )}
              <button
                class={on.isHarmless ? 'primary' : 'danger'}
                disabled={isLocked}
                aria-disabled={task.isBusy}
              >
                {action}
              </button>
            </div>
          </Form>
        </>
      )}
      <Outcome task={task} />
      {on.outcome}
    </Dialog>
  )
}

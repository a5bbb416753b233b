/** Controls that change the cluster. They are hidden where the console may not change anything. */
import { change, useTask } from '../state/calls.ts'
import type { Task } from '../state/calls.ts'
import type { Done } from '../state/contract.ts'
import { session } from '../state/live.ts'
import { useStore } from '../state/store.ts'
import { Problem } from './text.tsx'
import type { Parent } from './text.tsx'

/** Renders its children if changes are allowed. Otherwise it explains why `action` is not offered, if one is named. */
export function IfAllowed({ action, children }: Parent & { action?: string }) {
  const reason = useStore(session)?.noChanges
  if (reason === null) return <>{children}</>
  return action && reason ? (
    <p class="soft">
      This console cannot {action}: {reason}.
    </p>
  ) : null
}

export function Outcome({ task }: { task: Omit<Task<Done>, 'run'> }) {
  return (
    <>
      <span role="status">{task.result && `${task.result.done}.`}</span>
      <Problem text={task.error} />
      {task.force && (
        <p>
          <button type="button" class="danger" onClick={task.force}>
            Do it anyway
          </button>
        </p>
      )}
    </>
  )
}

/** @param topic null: all topics */
export function FlushButton({ topic = null }: { topic?: string | null }) {
  const task = useTask<Done>()
  return (
    <IfAllowed>
      <div>
        <button
          aria-disabled={task.isBusy}
          onClick={() => task.run(() => change('flush', { topic }))}
        >
          Flush to disk now
        </button>{' '}
        <Outcome task={task} />
      </div>
    </IfAllowed>
  )
}

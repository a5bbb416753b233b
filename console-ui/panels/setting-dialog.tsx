/** Explains one setting, and changes it. */
import { useState } from 'preact/hooks'
import { IfAllowed, Outcome } from '../parts/actions.tsx'
import { Dialog, Form, Input, TYPING_PAUSE_MS } from '../parts/controls.tsx'
import { SettingInput, written } from '../parts/setting-value.tsx'
import { Loaded, Mark } from '../parts/text.tsx'
import { useAnswer } from '../state/answer.ts'
import { ask, change, useTask } from '../state/calls.ts'
import type { Done, Settings } from '../state/contract.ts'
import type { Live } from '../state/live.ts'

const PLAN_EVERY_MS = 5_000

interface Props {
  row: Settings['rows'][number]
  /** Empty: the setting belongs to all brokers. */
  topic: string
}

export function SettingDialog({ row, topic, onClose }: Props & { onClose: () => void }) {
  return (
    <Dialog title={row.key} onClose={onClose}>
      <p>{row.doc}</p>
      {row.isReadOnly && !isOverridden(row, topic) ? (
        !topic &&
        !row.withoutEffect && (
          <p class="soft">To change it, edit the node's configuration and restart the node.</p>
        )
      ) : (
        <IfAllowed action="change it">
          <Editor row={row} topic={topic} />
        </IfAllowed>
      )}
    </Dialog>
  )
}

/** Whether it has a value that this dialog can remove. One in a file or for a single node is out of its reach. */
function isOverridden({ values }: Props['row'], topic: string): boolean {
  return values.some(({ source }) => source === (topic ? 'topic' : 'all brokers'))
}

function Editor({ row, topic }: Props) {
  const { key, values, isSecret, isReadOnly } = row
  const [text, setText] = useState(written(key, values[0]?.value ?? ''))
  const [confirmation, setConfirmation] = useState('')
  const task = useTask<Done>()
  const owner = topic || 'all brokers'
  const canDelete = /retention|cleanup\.policy|unclean/.test(key)
  const canRemove = isOverridden(row, topic)
  const plan = usePlan(canDelete && !isReadOnly, topic, key, text)
  const removal = usePlan(canDelete && canRemove, topic, key, null)
  const isLocked = canDelete && confirmation !== owner
  const apply = (value: string | null): void =>
    task.run(() => change('configure', { topics: topic ? [topic] : [], key, value }))
  return (
    <Form onSubmit={() => apply(text)}>
      <div class="controls">
        <SettingInput
          name={key}
          label={`Value for ${owner}`}
          type={isSecret ? 'password' : 'text'}
          value={text}
          onChange={setText}
        />
        {canDelete && (
          <Input
            label={`Type "${owner}" to confirm`}
            value={confirmation}
            onChange={setConfirmation}
          />
        )}
        <button class="primary" disabled={isLocked || isReadOnly || !plan.value}>
          Set
        </button>
        <button
          type="button"
          disabled={isLocked || !canRemove || !removal.value}
          onClick={() => apply(null)}
        >
          Remove override
        </button>
      </div>
      <div aria-live="polite">
        <Plan action="Set" plan={plan} />
        <Plan action="Remove override" plan={removal} />
      </div>
      <Outcome task={task} />
    </Form>
  )
}

/** What the change would delete. The sentence is empty if that is not wanted. */
function usePlan(isWanted: boolean, topic: string, key: string, value: string | null) {
  return useAnswer(
    async (query, signal) => {
      if (query === null) return { sentence: '' }
      await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS))
      return ask('planSetting', query, signal)
    },
    isWanted ? { topic: topic || null, key, value } : null,
    { everyMs: PLAN_EVERY_MS },
  )
}

function Plan({ action, plan }: { action: string; plan: Live<{ sentence: string }> }) {
  if (plan.value?.sentence === '') return null
  return (
    <Loaded live={plan}>
      {({ sentence }) => (
        <p>
          <Mark tone="warn">
            <strong>{action}:</strong> {sentence}.
          </Mark>
        </p>
      )}
    </Loaded>
  )
}

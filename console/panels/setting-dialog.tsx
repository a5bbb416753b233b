/** Explains one setting, and changes it. */
import { useState } from 'preact/hooks'
import { IfAllowed, Outcome } from '../parts/actions.tsx'
import { Dialog, Form, Input } from '../parts/controls.tsx'
import { SettingInput, written } from '../parts/setting-value.tsx'
import { Mark } from '../parts/text.tsx'
import { change, useTask } from '../state/calls.ts'
import type { Done, Settings } from '../state/contract.ts'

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
  const isLocked = canDelete && confirmation !== owner
  const apply = (value: string | null): void =>
    task.run(() => change('configure', { topics: topic ? [topic] : [], key, value }))
  return (
    <Form onSubmit={() => apply(text)}>
      {canDelete && (
        <p>
          <Mark tone="warn">Changing this setting can delete records for good.</Mark>
        </p>
      )}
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
        <button class="primary" disabled={isLocked || isReadOnly}>
          Set
        </button>
        <button
          type="button"
          disabled={isLocked || !isOverridden(row, topic)}
          onClick={() => apply(null)}
        >
          Remove override
        </button>
      </div>
      <Outcome task={task} />
    </Form>
  )
}

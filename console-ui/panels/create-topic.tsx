/** The form for a new topic. What stays empty gets the cluster's default. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { Outcome } from '../parts/actions.tsx'
import { Form, Input, Select } from '../parts/controls.tsx'
import { SettingInput, SettingValue } from '../parts/setting-value.tsx'
import { Problem } from '../parts/text.tsx'
import { ask, change, useTask } from '../state/calls.ts'
import type { Done, TopicDefaults } from '../state/contract.ts'

/** The form opens with these. */
const USUAL_KEYS = ['retention.ms', 'cleanup.policy']

export function CreateTopic() {
  const [topic, setTopic] = useState('')
  const [partitions, setPartitions] = useState('')
  const [replicas, setReplicas] = useState('')
  const [values, setValues] = useState(new Map(USUAL_KEYS.map((key) => [key, ''])))
  const defaults = useTask<TopicDefaults>()
  useEffect(() => defaults.run(() => ask('topicDefaults', {})), [])
  const known = defaults.result?.settings ?? []
  const set = (key: string, text: string): void => setValues((old) => new Map(old).set(key, text))
  const [added, setAdded] = useState('')
  const task = useTask<Done>()
  // On a phone the form is longer than the screen, and Enter submits it from its top.
  const outcome = useRef<HTMLDivElement>(null)
  useEffect(() => {
    if (task.error || task.result) outcome.current?.scrollIntoView({ block: 'nearest' })
  }, [task.error, task.result])
  const create = (): Promise<Done> =>
    change('createTopic', {
      topic,
      partitions: partitions ? Number(partitions) : undefined,
      replicas: replicas ? Number(replicas) : undefined,
      settings: [...values].flatMap(([key, value]) => (value ? { key, value } : [])),
    })
  const add = (): void => {
    if (added) set(added, '')
    setAdded('')
  }
  return (
    <Form onSubmit={() => task.run(create)}>
      <p class="soft">What you leave empty gets the cluster's default.</p>
      <div class="controls">
        <Input label="Name" value={topic} onChange={setTopic} />
        <Input
          label="Partitions"
          type="number"
          placeholder={String(defaults.result?.partitions ?? '')}
          value={partitions}
          onChange={setPartitions}
        />
        <Input
          label="Replicas"
          type="number"
          placeholder={String(defaults.result?.replicas ?? '')}
          value={replicas}
          onChange={setReplicas}
        />
      </div>
      {Array.from(values, ([key, value]) => {
        const setting = known.find((it) => it.key === key)
        return (
          <div key={key} class="setting">
            <SettingInput name={key} label={key} value={value} onChange={(it) => set(key, it)} />
            {setting && (
              <p class="soft">
                {setting.doc} {setting.isBuiltIn ? 'Unless the cluster has another, the' : 'The'}{' '}
                default is <SettingValue name={key} value={setting.byDefault || 'none'} />.
              </p>
            )}
          </div>
        )
      })}
      <Problem text={defaults.error} />
      <div class="controls">
        <Select
          label="Another setting"
          value={added}
          onChange={setAdded}
          options={['', ...known.map(({ key }) => key)]
            .filter((key) => !values.has(key))
            .map((key) => [key, key])}
        />
        <button type="button" aria-disabled={!added} onClick={add}>
          Add
        </button>
      </div>
      <p>
        <button class="primary" aria-disabled={task.isBusy}>
          Create
        </button>
      </p>
      <div ref={outcome}>
        <Outcome task={task} />
      </div>
    </Form>
  )
}

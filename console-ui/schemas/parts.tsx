/** What the pages of the registry share. */
import { useEffect } from 'preact/hooks'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Problem, Unknown } from '../parts/text.tsx'
import type { Parent } from '../parts/text.tsx'
import { useAnswer } from '../state/answer.ts'
import { ask, read, useTask } from '../state/calls.ts'
import type { MessageCalls, Questions, VersionName } from '../state/contract.ts'
import { session } from '../state/live.ts'
import type { Live } from '../state/live.ts'
import { href } from '../state/route.ts'
import { useStore } from '../state/store.ts'

const EVERY_MS = 3_000

/** Follows the registry, apart from the text of a version, which does not change. */
export function useRead<Name extends keyof MessageCalls>(
  name: Name,
  query: MessageCalls[Name]['query'],
): Live<MessageCalls[Name]['value']> {
  const everyMs = name === 'subjectVersion' ? undefined : EVERY_MS
  return useAnswer((wanted, signal) => read(name, wanted, signal), query, { everyMs })
}

export function VersionLink({ subject, version }: VersionName) {
  return (
    <a href={href('subject', { subject, version })}>
      {subject}, version {version}
    </a>
  )
}

/** Renders its children if this console can show schemas, and otherwise says why not. */
export function IfRegistry({ children }: Parent) {
  const value = useStore(session)
  return (
    <Loaded live={value ? { value } : {}} title="Schemas">
      {({ hasRegistry, noMessages }) => {
        if (!hasRegistry) return <NoRegistry />
        if (noMessages === null) return <>{children}</>
        return <Lead title={`This console cannot show schemas: ${noMessages}.`} />
      }}
    </Loaded>
  )
}

function NoRegistry() {
  const task = useTask<Questions['registryBrokers']['value']>()
  useEffect(() => task.run(() => ask('registryBrokers', {})), [])
  const { rows = [], unknown = [] } = task.result ?? {}
  const other = rows.length === 1 ? 'another has' : 'others have'
  return (
    <>
      <Lead title={`This node has no schema registry${rows.length > 0 ? `, but ${other}` : ''}.`}>
        <p aria-busy={!task.result && !task.error}>
          {rows.length > 0 ? 'Open the console of a node below, or start' : 'Start'} this node with{' '}
          <code>schema.registry.listener=127.0.0.1:8081</code>, or name an outside registry in{' '}
          <code>console.schema.registry.url</code>.
        </p>
        <Unknown reasons={unknown} />
        <Problem text={task.error} />
      </Lead>
      <Table
        label="Nodes with a registry"
        rows={rows}
        columns={[
          ['Node', (it) => `node ${it.nodeId}`],
          ['Host', (it) => it.host, 'code'],
          ['Its console (http.listener)', (it) => it.httpListener || 'off', 'code'],
        ]}
      />
    </>
  )
}

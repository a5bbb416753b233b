/** One node: what it leads, its traffic, its log directories and its replicas. */
import { Search } from '../parts/controls.tsx'
import { TrafficCharts } from '../parts/last-hour.tsx'
import { ReplicaState } from '../parts/log.tsx'
import { ServiceMark, serviceTone } from '../parts/service.tsx'
import { StartAgain } from '../parts/start-again.tsx'
import { More, Table } from '../parts/table.tsx'
import { Current, Lead, Loaded, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import type { NodeReplicas, NodeRow } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import { session, useLive } from '../state/live.ts'
import { useListQuery, useNumberParam } from '../state/route.ts'
import { serviceSentence } from '../state/service.ts'
import { useStore } from '../state/store.ts'
import { dirState } from './nodes.tsx'

export function NodePanel() {
  const id = useNumberParam('node')
  return (
    <Loaded live={useLive('nodes', {})} title="Node">
      {(rows) => {
        const node = rows.find((it) => it.id === id)
        if (!node) return <Lead title="The cluster has no such node." />
        return node.address === null ? (
          <Lead title={`Node ${id} is only a controller: it has no replicas.`} />
        ) : (
          <Broker key={id} node={node} />
        )
      }}
    </Loaded>
  )
}

function Broker({ node }: { node: NodeRow }) {
  return (
    <Loaded
      live={useLive('nodeReplicas', { ...useListQuery(), node: node.id })}
      title="Node"
      keepsFrame
    >
      {(replicas) => (
        <>
          <Headline node={node} {...replicas} />
          {node.state !== 'down' && <TrafficCharts node={node.id} />}
          <LogDirs node={node} {...replicas} />
          <Replicas node={node} {...replicas} />
        </>
      )}
    </Loaded>
  )
}

type Props = NodeReplicas & { node: NodeRow }

function Headline({ node, replicaCount, leads, outOfSync, service }: Props) {
  const { id, state, roles, address, rack, version } = node
  const isDown = state === 'down'
  const replicas = count(replicaCount, 'replica')
  const title = isDown
    ? `Node ${id} is down. It has ${replicas}.`
    : `Node ${id} has ${replicas} and leads ${number(leads)}.${outOfSync > 0 ? ` Out of sync: ${number(outOfSync)}.` : ''}`
  return (
    <Lead title={title} tone={isDown ? 'bad' : serviceTone(service)}>
      {serviceTone(service) !== 'calm' && <p>{serviceSentence(service)}</p>}
      <StartAgain nodes={isDown ? [id] : []} />
      <p class="soft">
        Roles: {roles.join(', ')}. Address: <code>{address}</code>. Rack: {rack ?? '–'}. Version:{' '}
        {version ?? 'unknown'}.
        {useStore(session)?.principal && ' This page counts the topics that you may describe.'}
      </p>
    </Lead>
  )
}

function LogDirs({ node, logDirs, unknown }: Props) {
  const paths = new Set([...node.logDirs, ...(logDirs ?? [])].map(({ path }) => path))
  const rows = Array.from(paths, (path) => {
    const dir = node.logDirs.find((it) => it.path === path)
    const empty = logDirs && !dir?.failure ? 0 : null
    const used = logDirs?.find((it) => it.path === path)
    return { path, dir, replicas: empty, sizeBytes: empty, ...used }
  })
  return (
    <>
      <h2>Log directories</h2>
      <Table
        label="Log directories"
        orderParam="dirs"
        rows={rows}
        columns={[
          ['Path', (it) => it.path, 'code', (it) => it.path],
          ['State', (it) => (it.dir ? dirState(it.dir) : 'unknown'), 'word'],
          ['Replicas with files', (it) => number(it.replicas), 'number', (it) => it.replicas],
          ['Size', (it) => size(it.sizeBytes), 'number', (it) => it.sizeBytes],
          ['Free', (it) => size(it.dir?.freeBytes ?? null), 'number', (it) => it.dir?.freeBytes],
        ]}
      />
      <Unknown reasons={unknown} />
    </>
  )
}

function Replicas({ node, logDirs, rows, total }: Props) {
  return (
    <>
      <h2>Replicas</h2>
      <div class="controls">
        <Search label="Search replicas" />
      </div>
      <Current>
        <Table
          label="Replicas"
          rows={rows}
          keyOf={(it) => `${it.topic}-${it.partition}`}
          empty="No replica found."
          columns={[
            ['Topic', (it) => <TopicLink topic={it.topic} />, undefined, 'topic'],
            ['Partition', (it) => it.partition, 'number', 'partition'],
            [
              'Role',
              ({ role }) =>
                role === 'out of sync' || role === 'down' ? <ReplicaState state={role} /> : role,
              'word',
              'role',
            ],
            rows.some(({ service }) => service !== 'whole') && [
              'State of the partition',
              (it) => <ServiceMark {...it} />,
              'word',
            ],
            ['Size', (it) => size(it.sizeBytes), 'number', 'size'],
            Math.max(node.logDirs.length, logDirs?.length ?? 0) > 1 && [
              'Log directory',
              ({ logDir, movesTo, sizeBytes }) =>
                (logDir ?? (sizeBytes === null ? 'unknown' : '–')) +
                (movesTo ? `, moving to ${movesTo}` : ''),
              'code',
              'dir',
            ],
          ]}
        />
        <More total={total} />
      </Current>
    </>
  )
}

import { StartAgain } from '../parts/start-again.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Time, Unknown } from '../parts/text.tsx'
import type { NodeRow } from '../state/contract.ts'
import { count, duration, number, size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href } from '../state/route.ts'

const TONES = { up: 'calm', unknown: 'warn', down: 'bad' } as const

export function Nodes() {
  return (
    <Loaded live={useLive('nodes', {})} title="Nodes">
      {(rows) => {
        const up = rows.filter(({ state }) => state === 'up').length
        return (
          <>
            <Lead
              title={`${up} of ${count(rows.length, 'node is', 'nodes are')} up.`}
              tone={up < rows.length ? 'bad' : 'calm'}
            >
              <StartAgain nodes={rows.filter((it) => it.state === 'down').map((it) => it.id)} />
              <p class="soft">
                Brokers store records. Controllers decide which broker leads each partition.
              </p>
            </Lead>
            <NodeTable rows={rows} />
            <Unknown reasons={gapsOf(rows)} />
            <h2>Log directories</h2>
            <Table
              label="Log directories"
              orderParam="dirs"
              rows={rows.flatMap(({ id, logDirs }) => logDirs.map((dir) => ({ id, ...dir })))}
              columns={[
                ['Node', (it) => it.id, undefined, (it) => it.id],
                ['Path', (it) => it.path, 'code', (it) => it.path],
                ['State', dirState, 'word', (it) => it.failure ?? it.stall?.text ?? null],
                ['Free', (it) => size(it.freeBytes), 'number', (it) => it.freeBytes],
                ['Flushes', (it) => number(it.flushes), 'number', (it) => it.flushes],
                [
                  'Mean flush',
                  (it) => meanFlush([it]),
                  'number',
                  (it) => it.flushSumMs / it.flushes || null,
                ],
                [
                  'Last flush',
                  (it) => <Time ms={it.flushedAtMs ?? -1} />,
                  'number',
                  (it) => it.flushedAtMs,
                ],
              ]}
            />
          </>
        )
      }}
    </Loaded>
  )
}

export function dirState({ failure, stall }: NodeRow['logDirs'][number]) {
  if (stall && !failure) return <Mark tone={stall.isHanging ? 'bad' : 'warn'}>{stall.text}</Mark>
  return <Mark tone={failure ? 'bad' : 'calm'}>{failure ?? 'works'}</Mark>
}

/** What the tables leave out. */
function gapsOf(rows: readonly NodeRow[]): string[] {
  const silent = rows.filter(({ address, version }) => address !== null && version === null)
  const gaps = silent.map(({ id }) => `The log directories of node ${id} are unknown`)
  return rows.some(({ roles }) => roles.includes('active controller'))
    ? gaps
    : ['No controller answers, so nodes that are only controllers are not listed', ...gaps]
}

export function NodeTable({
  rows,
  isBrief = false,
}: {
  rows: readonly NodeRow[]
  isBrief?: boolean
}) {
  return (
    <Table
      label="Nodes"
      rows={rows}
      keyOf={(it) => it.id}
      columns={[
        [
          'Node',
          ({ id }) => <a href={href('node', { node: id })}>node {id}</a>,
          'word',
          (it) => it.id,
        ],
        ['Rack', (it) => it.rack ?? '–', 'word', (it) => it.rack],
        ['State', (it) => <Mark tone={TONES[it.state]}>{it.state}</Mark>, 'word', (it) => it.state],
        !isBrief && ['Roles', (it) => it.roles.join(', ')],
        !isBrief && ['Kafka address', (it) => it.address ?? '–', 'code'],
        !isBrief && ['Version', (it) => it.version ?? 'unknown', undefined, (it) => it.version],
        !isBrief && rows.length > 1 && ['Clock, relative to this console', clockText, 'number'],
        ['Partitions led', (it) => number(it.leads), 'number', (it) => it.leads],
        isBrief && ['Mean flush', (it) => meanFlush(it.logDirs), 'number'],
      ]}
    />
  )
}

function meanFlush(dirs: NodeRow['logDirs']): string {
  if (dirs.length === 0) return 'unknown'
  const flushes = dirs.reduce((sum, dir) => sum + dir.flushes, 0)
  return flushes === 0
    ? '–'
    : duration(dirs.reduce((sum, dir) => sum + dir.flushSumMs, 0) / flushes)
}

/** A clock is read with a request, so a small difference is only the delay of that request. */
function clockText({ clockAheadMs }: NodeRow): string {
  if (clockAheadMs === null) return 'unknown'
  if (Math.abs(clockAheadMs) < 100) return 'within 0.1 s'
  return `${duration(Math.abs(clockAheadMs))} ${clockAheadMs > 0 ? 'ahead' : 'behind'}`
}

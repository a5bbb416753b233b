/** One sentence on the cluster: the worst thing and its remedy, or that all is well. */
import { FlushButton } from '../parts/actions.tsx'
import { AllDisksLost } from '../parts/all-disks.tsx'
import { TrafficCharts } from '../parts/last-hour.tsx'
import { StartAgain } from '../parts/start-again.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Problem, Time, Unknown } from '../parts/text.tsx'
import { ask, useTask } from '../state/calls.ts'
import type { Exposure, Findings, Outage } from '../state/contract.ts'
import { downText, number } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href } from '../state/route.ts'
import { outageSentences } from '../state/service.ts'
import { ExposureChart, ExposureMeaning, exposureSentence } from './exposure.tsx'
import { NodeTable } from './nodes.tsx'
import { StalledGroups } from './stalled-groups.tsx'
import { StoppedLogs } from './stopped-logs.tsx'

const TONES = { critical: 'bad', warning: 'warn', note: 'calm' } as const

export function Overview() {
  const findings = useLive('findings', {})
  const exposure = useLive('exposure', { search: '', limit: 1, disks: null })
  const nodes = useLive('nodes', {})
  const outage = useLive('outage', {}).value
  // Whichever view knows it first, so that the headline never lags the table below it.
  const inTable = nodes.value?.filter(({ state }) => state === 'down').map(({ id }) => id) ?? []
  const downNodes = [...new Set([...inTable, ...(outage?.downNodes ?? [])])].sort((a, b) => a - b)
  const stopped = useLive('stoppedLogs', {})
  const hasStoppedLog = Boolean(stopped.value?.rows.length)
  return (
    <>
      {downNodes.length > 0 ? (
        <Lead title={`${downText(downNodes)}.`} tone="bad">
          {outage?.downNodes.length === downNodes.length && <WhatWorks outage={outage} />}
          <p>
            <strong>Remedy:</strong> Start node {downNodes.join(' and node ')}.
          </p>
          <StartAgain nodes={downNodes} />
          <p>{exposureSentence(exposure.value)}</p>
          <FlushButton />
        </Lead>
      ) : (
        <Loaded live={findings} title="Overview">
          {(value) => (
            <Headline
              {...value}
              outage={outage}
              exposure={exposure.value}
              hasStoppedLog={hasStoppedLog}
            />
          )}
        </Loaded>
      )}
      <StoppedLogs {...stopped} />
      <StalledGroups />
      <p>
        New here? <a href={href('walk')}>Follow one record</a> from the producer to the disk, or see{' '}
        <a href={href('plug')}>what a power cut would lose</a>.
      </p>
      <div class="columns">
        <div>
          <Loaded live={exposure}>{(value) => <ExposureChart exposure={value} />}</Loaded>
        </div>
        <section>
          <h2>Nodes</h2>
          <Loaded live={nodes}>{(rows) => <NodeTable rows={rows} isBrief />}</Loaded>
        </section>
      </div>
      <TrafficCharts />
      <AllDisksLost />
      {findings.value && (
        <>
          <h2>Worth a look</h2>
          <FindingTable label="Findings" {...findings.value} />
          <Doctor />
        </>
      )}
    </>
  )
}

function WhatWorks({ outage }: { outage: Outage }) {
  return (
    <p>
      {outageSentences(outage).flatMap((it, index) => (index === 0 ? it : [<br />, it]))} See{' '}
      <a href={href('topics')}>each topic</a>.
    </p>
  )
}

function Headline({
  findings: [worst],
  outage,
  exposure,
  hasStoppedLog,
}: Findings & {
  outage: Outage | undefined
  exposure: Exposure | undefined
  hasStoppedLog: boolean
}) {
  const sentence = exposureSentence(exposure)
  if (hasStoppedLog && worst?.severity !== 'critical') {
    return (
      <Lead title="A state machine has stopped." tone="bad">
        <p>{sentence}</p>
        <FlushButton />
      </Lead>
    )
  }
  if (worst === undefined || worst.severity === 'note') {
    return (
      <Lead title={`All nodes are up. ${sentence}`}>
        <ExposureMeaning />
        <FlushButton />
      </Lead>
    )
  }
  return (
    <Lead title={`${worst.problem}.`} tone={TONES[worst.severity]}>
      <p class="mono">{evidenceText(worst)}</p>
      {outage && worst.severity === 'critical' && <WhatWorks outage={outage} />}
      <p>
        <strong>Remedy:</strong> {worst.advice}.
      </p>
      <p>{sentence}</p>
      <FlushButton />
    </Lead>
  )
}

function evidenceText({ evidence: { rows, total } }: Findings['findings'][number]): string {
  return rows.join('; ') + (total > rows.length ? ` and ${number(total - rows.length)} more` : '')
}

function FindingTable({ label, findings, unknown }: Findings & { label: string }) {
  return (
    <>
      <Table
        label={label}
        rows={findings}
        empty="No problem with nodes, disks, replicas or settings was found."
        columns={[
          ['Severity', (it) => <Mark tone={TONES[it.severity]}>{it.severity}</Mark>, 'word'],
          ['What', (it) => it.problem, 'prose'],
          ['Where', evidenceText, 'code'],
          ['Remedy', (it) => it.advice, 'prose'],
        ]}
      />
      <Unknown reasons={unknown.map((reason) => `Not known: ${reason}`)} />
    </>
  )
}

function Doctor() {
  const task = useTask<Findings & { atMs: number }>()
  return (
    <>
      <p class="soft">
        These checks run live.{' '}
        <button
          class="link"
          aria-disabled={task.isBusy}
          onClick={() => task.run(async () => ({ ...(await ask('doctor', {})), atMs: Date.now() }))}
        >
          Check groups and records too
        </button>
        , as <code>highwater doctor</code> does. That opens every log.
      </p>
      <Problem text={task.error} />
      <div aria-live="polite">
        {task.result && (
          <>
            <h2>
              Result of the full check at <Time ms={task.result.atMs} />
            </h2>
            <FindingTable label="Full check" {...task.result} />
          </>
        )}
      </div>
    </>
  )
}

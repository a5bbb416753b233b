/** One sentence on the cluster: the worst thing and its remedy, or that all is well. */
import { FlushButton } from '../parts/actions.tsx'
import { AllDisksLost } from '../parts/all-disks.tsx'
import { TrafficCharts } from '../parts/last-hour.tsx'
import { StartAgain } from '../parts/start-again.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Problem, Unknown } from '../parts/text.tsx'
import { ask, useTask } from '../state/calls.ts'
import type { Exposure, Findings } from '../state/contract.ts'
import { downText, number } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href } from '../state/route.ts'
import { ExposureChart, ExposureMeaning, exposureSentence } from './exposure.tsx'
import { NodeTable } from './nodes.tsx'
import { StalledGroups } from './stalled-groups.tsx'
import { StoppedLogs } from './stopped-logs.tsx'

const TONES = { critical: 'bad', warning: 'warn', note: 'calm' } as const

export function Overview() {
  const findings = useLive('findings', {})
  const exposure = useLive('exposure', { search: '', limit: 1, disks: null })
  const nodes = useLive('nodes', {})
  const stopped = useLive('stoppedLogs', {})
  const hasStoppedLog = Boolean(stopped.value?.rows.length)
  return (
    <>
      <Loaded live={findings} title="Overview">
        {(value) => <Headline {...value} exposure={exposure.value} hasStoppedLog={hasStoppedLog} />}
      </Loaded>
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

function Headline({
  findings: [worst],
  downNodes,
  exposure,
  hasStoppedLog,
}: Findings & { exposure: Exposure | undefined; hasStoppedLog: boolean }) {
  const sentence = exposureSentence(exposure)
  if (hasStoppedLog && downNodes.length === 0 && worst?.severity !== 'critical') {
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
  const isDown = downNodes.length > 0
  const remedy = isDown ? `Start node ${downNodes.join(' and node ')}` : worst.advice
  return (
    <Lead title={`${isDown ? downText(downNodes) : worst.problem}.`} tone={TONES[worst.severity]}>
      {!isDown && <p class="mono">{evidenceText(worst)}</p>}
      <p>
        <strong>Remedy:</strong> {remedy}.
      </p>
      <StartAgain nodes={downNodes} />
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
  const task = useTask<Findings>()
  return (
    <>
      <p class="soft">
        These checks run live.{' '}
        <button
          class="link"
          aria-disabled={task.isBusy}
          onClick={() => task.run(() => ask('doctor', {}))}
        >
          Check groups and records too
        </button>
        , as <code>highwater doctor</code> does. That opens every log.
      </p>
      <Problem text={task.error} />
      <div aria-live="polite">
        {task.result && (
          <>
            <h2>Result of the full check</h2>
            <FindingTable label="Full check" {...task.result} />
          </>
        )}
      </div>
    </>
  )
}

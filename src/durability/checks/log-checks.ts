/** Checks on replicated logs and their state machines. Pure. */
import { isoTime, manualPage } from '../../base/index.ts'
import type { MachineStop } from '../../base/index.ts'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkLogs({ logs = [] }: ClusterFacts): Finding[] {
  const stopped = logs.flatMap(({ log, state, stop }) =>
    state === 'stopped' && stop !== null ? [`${log}: ${stopText(stop)}`] : [],
  )
  const diverged = logs.filter(({ state }) => state === 'diverged').map(({ log }) => log)
  return [
    ...findingOf(stopped, {
      check: 'state-machine-stopped',
      severity: 'critical',
      problem: 'The state machines of these replicated logs have stopped, and take no commits',
      advice: `'highwater log describe <log>' shows the change, and ${manualPage('docs/operations/replicated-logs.md')} says what to do`,
    }),
    ...findingOf(diverged, {
      check: 'state-machine-diverged',
      severity: 'warning',
      problem:
        'Instances of these replicated logs have had different states, so the logs are not trimmed',
      advice: "Correct the state, and then call removeReader('highwater.diverged') in the program",
    }),
  ]
}

function stopText({ offset, atMs, code, message }: MachineStop): string {
  return `at offset ${offset} since ${isoTime(atMs)}, with ${code}: ${message}`
}

/** Checks on replicated logs and their state machines. Pure. */
import { isoTime, manualPage } from '#foundation/base'
import type { MachineStop } from '#foundation/base'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkLogs({ logs = [] }: ClusterFacts): Finding[] {
  const stopped = logs.flatMap(({ log, state, stop }) =>
    state === 'stopped' && stop !== null ? [`${log}: ${stopText(stop)}`] : [],
  )
  const diverged = logs.filter(({ state }) => state === 'diverged').map(({ log }) => log)
  const failing = logs.flatMap(({ log, snapshotFailure: failure }) =>
    failure
      ? [`${log}: at offset ${failure.offset}, with ${failure.code}: ${failure.message}`]
      : [],
  )
  const held = logs.flatMap(({ log, growth }) =>
    (growth ?? [])
      .filter(({ kind }) => kind === 'reader' || kind === 'history')
      .map(({ text }) => `${log}: ${text}`),
  )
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
      advice:
        "Correct the state, and then run 'highwater log remove-reader <log> highwater.diverged'",
    }),
    ...findingOf(failing, {
      check: 'snapshots-failing',
      severity: 'warning',
      problem: 'The last snapshots of these replicated logs have failed, so the logs grow',
      advice: `${manualPage('docs/operations/troubleshooting.md', 'A snapshot fails')} says what to do`,
    }),
    // A program may want that, and the disks have checks of their own.
    ...findingOf(held, {
      check: 'log-held-back',
      severity: 'note',
      problem: 'These replicated logs keep changes that their snapshots cover',
      advice:
        "If you need the space, run 'highwater log remove-reader <log> <reader>' or 'highwater log trim <log>'",
    }),
  ]
}

function stopText({ offset, atMs, code, message }: MachineStop): string {
  return `at offset ${offset} since ${isoTime(atMs)}, with ${code}: ${message}`
}

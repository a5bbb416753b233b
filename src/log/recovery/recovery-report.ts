import type { LogState } from '../log-state.ts'
import type { RecoveryOutcome } from '../results.ts'

/** Logs what recovery did, if an operator should know about it. */
export function reportRecovery(log: LogState, outcome: RecoveryOutcome): void {
  const { cut, rebuilt, verifiedBytes } = outcome
  for (const what of rebuilt) log.env.telemetry.log('warn', 'log.rebuilt', `${log.name}: ${what}`)
  if (cut === null) return
  log.env.telemetry.log(
    'warn',
    'log.cut',
    `${log.name}: cut ${cut.sizeBytes} bytes above the recovery point, at byte ${cut.position} of segment ${cut.segmentBaseOffset}: ${cut.reason}. The log ends at ${cut.offset}`,
    { verifiedBytes, logEnd: cut.offset },
  )
}

/** One turn of one load on one server, and what it has cost the server and the client. */
import { cpuSecondsOf, peakBytesOf, resetPeakOf } from '../lib/figures.ts'
import type { Drive } from './loads.ts'

export interface Turn {
  readonly recordsPerSecond: number
  /** The CPU time of all the server's processes for a record. */
  readonly cpuMicros: number
  readonly recordsPerAnswer: number
  readonly serverCores: number
  readonly clientCores: number
  /** The sum of the largest resident sets of the server's processes. */
  readonly peakBytes: number
}

/**
 * The turn begins with the first answer after `leadInMs`, so the opening of connections is not
 * measured. It ends with the last answer.
 */
export async function takeTurn(
  drive: Drive,
  pids: readonly number[],
  leadInMs: number,
  durationMs: number,
): Promise<Turn> {
  let leadInEndMs: number | undefined
  let start: Reading | undefined
  let records = 0
  let answers = 0
  for (const pid of pids) resetPeakOf(pid)
  await drive(leadInMs + durationMs, (count) => {
    if (start === undefined) {
      leadInEndMs ??= performance.now() + leadInMs
      if (performance.now() >= leadInEndMs) start = read(pids)
      return
    }
    records += count
    answers += 1
  })
  if (start === undefined || answers === 0)
    throw new Error(`Cannot measure a turn of ${durationMs} ms: no answer came within it`)
  const end = read(pids)
  const seconds = end.seconds - start.seconds
  const serverSeconds = end.serverSeconds - start.serverSeconds
  return {
    recordsPerSecond: records / seconds,
    cpuMicros: (serverSeconds * 1e6) / records,
    recordsPerAnswer: records / answers,
    serverCores: serverSeconds / seconds,
    clientCores: (end.clientSeconds - start.clientSeconds) / seconds,
    peakBytes: pids.reduce((sum, pid) => sum + peakBytesOf(pid), 0),
  }
}

type Reading = ReturnType<typeof read>

/** The clock, and the CPU times of the server and of this process. */
function read(pids: readonly number[]) {
  const { user, system } = process.cpuUsage()
  return {
    seconds: performance.now() / 1000,
    serverSeconds: cpuSecondsOf(pids),
    clientSeconds: (user + system) / 1e6,
  }
}

/** One turn of one load on one server, and what it has cost the server and the client. */
import { cpuSecondsOf, peakBytesOf, resetPeakOf } from '../lib/figures.ts'
import type { Drive } from './loads.ts'

export interface Turn {
  readonly recordsPerSecond: number
  /** The CPU time of all the server's processes for a record. */
  readonly cpuMicros: number
  readonly serverCores: number
  readonly clientCores: number
  /** The sum of the largest resident sets of the server's processes. */
  readonly peakBytes: number
}

export async function takeTurn(
  drive: Drive,
  pids: readonly number[],
  durationMs: number,
): Promise<Turn> {
  for (const pid of pids) resetPeakOf(pid)
  const serverBefore = cpuSecondsOf(pids)
  const clientBefore = process.cpuUsage()
  const { records, seconds } = await drive(durationMs)
  const { user, system } = process.cpuUsage(clientBefore)
  const serverSeconds = cpuSecondsOf(pids) - serverBefore
  return {
    recordsPerSecond: records / seconds,
    cpuMicros: (serverSeconds * 1e6) / records,
    serverCores: serverSeconds / seconds,
    clientCores: (user + system) / 1e6 / seconds,
    peakBytes: pids.reduce((sum, pid) => sum + peakBytesOf(pid), 0),
  }
}

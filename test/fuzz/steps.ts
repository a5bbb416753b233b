/**
 * Counts the steps of this process: each call of a function, and each entry into a block, such as a
 * round of a loop. Unlike a time, the count is the same on every machine.
 *
 * Import it before all other code, and start the process with NODE_DISABLE_COMPILE_CACHE=1: V8
 * counts blocks only in functions that it compiles from here on. Native code takes no steps.
 */
import { Session } from 'node:inspector/promises'

const session = new Session()
session.connect()
void session.post('Profiler.enable')
void session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })

/** The steps since the last call. It takes some milliseconds itself. */
export async function takeSteps(): Promise<number> {
  const { result } = await session.post('Profiler.takePreciseCoverage')
  const blocks = result.flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
  return blocks.reduce((sum, { count }) => sum + count, 0)
}

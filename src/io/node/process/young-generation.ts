/**
 * Keeps V8's young generation small. Under load V8 doubles it, up to a hundred megabytes on a large
 * machine, and shrinks it only when idle. A node gains nothing from that: a request's objects die
 * within milliseconds, and record bytes are outside the heap.
 */
import { setFlagsFromString } from 'node:v8'

/**
 * Stops the growth at the current size, normally two semi-spaces of one megabyte. Call it early,
 * because V8 keeps what it has taken. V8's option for the size has no effect once a program runs.
 */
export function keepYoungGenerationSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1')
  // Worker threads cannot grow theirs either. The console's thread parses megabytes at a time, so
  // threads that start later get 8 MB from the beginning.
  setFlagsFromString('--min-semi-space-size=8')
}

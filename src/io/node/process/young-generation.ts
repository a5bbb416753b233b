/**
 * Keeps the part of the heap small in which V8 puts what is new. It would double it under load, up to a hundred megabytes on a large machine, and keep
 * it until the process is idle. A node gains nothing by that: what a request makes is garbage a few milliseconds later, and the bytes of records lie
 * outside of the heap.
 */
import { setFlagsFromString } from 'node:v8'

/**
 * From now on V8 doubles it no more: one megabyte for what is new, and one to copy to, unless the start has needed more. To be called first: what it has
 * taken it keeps. V8 has an option for the size, but reads that before it runs a program.
 */
export function keepYoungGenerationSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1')
}

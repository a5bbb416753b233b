/** The built `highwater` command, with an event loop that takes 300 ms longer for each turn. It sleeps, and so needs no CPU for that. */
import { createRequire } from 'node:module'

const DELAY_MS = 300
const neverSet = new Int32Array(new SharedArrayBuffer(4))

function delay(): void {
  Atomics.wait(neverSet, 0, 0, DELAY_MS)
  setImmediate(delay)
}

setImmediate(delay)
createRequire(import.meta.url)('../../bin/highwater.cjs')

/**
 * The built `highwater` command, with a timer that sees how long the event loop does not come round.
 * At each line on stdin it prints the longest such time since the last line: on the clock, and in
 * CPU time of the loop's thread, which leaves out what other processes took.
 */
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'

function times(): { wallMs: number; cpuMs: number } {
  // Linux updates a thread's CPU time only every few milliseconds. This call updates it now.
  process.cpuUsage()
  const { user, system } = process.threadCpuUsage()
  return { wallMs: performance.now(), cpuMs: (user + system) / 1000 }
}

let last = times()
let longest = { wallMs: 0, cpuMs: 0 }
setInterval(() => {
  const now = times()
  longest.wallMs = Math.max(longest.wallMs, now.wallMs - last.wallMs)
  longest.cpuMs = Math.max(longest.cpuMs, now.cpuMs - last.cpuMs)
  last = now
}, 1)
createInterface(process.stdin).on('line', (mark) => {
  console.log(`turns ${mark} ${longest.wallMs} ${longest.cpuMs}`)
  longest = { wallMs: 0, cpuMs: 0 }
})
createRequire(import.meta.url)('../../bin/highwater.cjs')

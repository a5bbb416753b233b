/**
 * The frames of `heavy.test.ts`, judged by time, so it needs a quiet machine: none may stall the loop for more than 50 ms.
 *
 *     node test/fuzz/heavy.ts [--seed N] [--partitions 200] [--show-ms 10] [--only API]
 */
import { parseArgs } from 'node:util'
import { sendHeavyFrames } from './heavy-frames.ts'

const STALL_MS_MAX = 50

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    partitions: { type: 'string', default: '200' },
    'show-ms': { type: 'string', default: '10' },
    only: { type: 'string' },
  },
})

const slow: string[] = []
const problems = await sendHeavyFrames({
  seed: Number(values.seed),
  partitions: Number(values.partitions),
  api: values.only,
  countsSteps: false,
  onFrame({ worst }, text) {
    if (worst.ownMs >= Number(values['show-ms'])) console.log(text)
    if (worst.ownMs > STALL_MS_MAX) slow.push(text)
  },
})
for (const problem of [...slow, ...problems]) console.error(`FAILED ${problem}`)
if (slow.length + problems.length > 0) process.exitCode = 1

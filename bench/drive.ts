/**
 * node bench/drive.ts --port P --pid PID [--loads REGEX] [--seconds S] [--warm S] [--backlog-mb N] [--settings default|tuned]
 *
 * Puts loads of the cases `limit`, `day` and `calls` on a node that already runs on 127.0.0.1, as for a profile:
 *
 *   node src/app/cli/main.ts start --set listeners=PLAINTEXT://127.0.0.1:9092 --set log.dirs=data \
 *     --set http.listener= --set log.flush.before.ack=false --set log.retention.check.interval.ms=1000 &
 *   node bench/drive.ts --port 9092 --pid $! --loads 'zstd.*|follow' --seconds 3
 *
 * It waits for the port to open. REGEX must match the whole name of a load, which bench/README.md
 * lists. Each load runs for --warm seconds
 * (1) unmeasured, and then for --seconds (3). For a cluster, give one port and --pid for each node.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { kafkaJars } from '../test/harness/apache.ts'
import { CALL_LOADS, JavaCallers, tuningNamed } from './calls/loads.ts'
import type { CallLoad, CallTurn } from './calls/loads.ts'
import { mebibytes, residentBytesOf } from './lib/figures.ts'
import { chosen } from './lib/options.ts'
import { dayLoads } from './limit/day.ts'
import { DEFAULT_LOADS, FLUSH_LOADS, LOADS } from './limit/loads.ts'
import type { Load } from './limit/loads.ts'
import { stageAt } from './limit/stage.ts'
import { takeTurn } from './limit/turn.ts'

const { values } = parseArgs({
  options: {
    port: { type: 'string' },
    pid: { type: 'string', multiple: true },
    loads: { type: 'string', default: '.*' },
    seconds: { type: 'string', default: '3' },
    warm: { type: 'string', default: '1' },
    'backlog-mb': { type: 'string', default: '500' },
    settings: { type: 'string', default: 'tuned' },
  },
})
if (values.port === undefined || values.pid === undefined)
  throw new Error('Cannot drive a node without its --port and its --pid')
const port = Number(values.port)
const pids = values.pid.map(Number)
const loads = chosen<Load | CallLoad>(
  [...LOADS, ...DEFAULT_LOADS, ...FLUSH_LOADS, ...dayLoads(), ...CALL_LOADS],
  values.loads,
)
const tuning = tuningNamed(values.settings)
const [leadInMs, durationMs] = [Number(values.warm) * 1000, Number(values.seconds) * 1000]
let callers: JavaCallers | undefined

await whenOpen()
const stage = stageAt(port, pids.length)
for (const load of loads) {
  const figures = 'prepare' in load ? await replay(load) : await call(load)
  console.log([load.name.padEnd(19), ...figures].join('  '))
}
await callers?.stop()

async function replay(load: Load): Promise<string[]> {
  const drive = await load.prepare(stage, Number(values['backlog-mb']) * 1e6)
  const turn = await takeTurn(drive, pids, leadInMs, durationMs)
  const memory = `${mebibytes(residentBytesOf(pids))} MiB (peak ${mebibytes(turn.peakBytes)})`
  return [...costs(turn, 'record'), memory]
}

async function call(load: CallLoad): Promise<string[]> {
  await kafkaJars()
  callers ??= new JavaCallers()
  const take = await callers.open(load, tuning, stage, pids)
  const turn = await take(leadInMs, durationMs)
  return [...costs(turn, 'call'), `p50 ${turn.p50Ms?.toFixed(2)} ms, p99 ${turn.p99Ms?.toFixed(2)}`]
}

function costs(turn: CallTurn, unit: string): string[] {
  return [
    `${turn.recordsPerSecond.toFixed(0).padStart(9)} ${unit}s/s`,
    `${turn.cpuMicros.toFixed(3).padStart(7)} µs CPU/${unit}`,
    `server ${turn.serverCores.toFixed(2)} cores`,
    `client ${turn.clientCores.toFixed(2)}`,
  ]
}

async function whenOpen(): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const socket = connect(port, '127.0.0.1')
    try {
      await once(socket, 'connect')
      return
    } catch (error) {
      if (attempt === 300) throw error
      await sleep(100)
    } finally {
      socket.destroy()
    }
  }
}

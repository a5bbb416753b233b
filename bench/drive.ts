/**
 * node bench/drive.ts --port P --pid PID [--loads REGEX] [--seconds S] [--warm S] [--backlog-mb N]
 *
 * Puts loads of the cases `limit` and `day` on a node that already runs on 127.0.0.1, as for a profile:
 *
 *   node src/cli/main.ts start --set listeners=PLAINTEXT://127.0.0.1:9092 --set log.dirs=data \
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
import { mebibytes, residentBytesOf } from './lib/figures.ts'
import { chosen } from './lib/options.ts'
import { dayLoads } from './limit/day.ts'
import { DEFAULT_LOADS, LOADS } from './limit/loads.ts'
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
  },
})
if (values.port === undefined || values.pid === undefined)
  throw new Error('Cannot drive a node without its --port and its --pid')
const port = Number(values.port)
const pids = values.pid.map(Number)
const loads = chosen([...LOADS, ...DEFAULT_LOADS, ...dayLoads()], values.loads)

await whenOpen()
const stage = stageAt(port, pids.length)
for (const load of loads) {
  const drive = await load.prepare(stage, Number(values['backlog-mb']) * 1e6)
  const turn = await takeTurn(
    drive,
    pids,
    Number(values.warm) * 1000,
    Number(values.seconds) * 1000,
  )
  const figures = [
    load.name.padEnd(13),
    `${turn.recordsPerSecond.toFixed(0).padStart(9)} records/s`,
    `${turn.cpuMicros.toFixed(3).padStart(7)} µs CPU/record`,
    `server ${turn.serverCores.toFixed(2)} cores`,
    `client ${turn.clientCores.toFixed(2)}`,
    `${mebibytes(residentBytesOf(pids))} MiB (peak ${mebibytes(turn.peakBytes)})`,
  ]
  console.log(figures.join('  '))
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

// The program of `shared-node.ts`, which pm2 runs four times from the installed package. It adds one
// job after the other and works on everybody's. It appends what happens to the file `events`.
import { openSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { startNode } from 'highwater/node'
import { openQueue } from 'highwater/queue'

const PAUSE_MS = 20

const events = openSync('events', 'a')
const tell = (kind, value) => writeSync(events, `${JSON.stringify([kind, value, Date.now()])}\n`)
process.on('uncaughtExceptionMonitor', (error) => tell('crashed', error.stack))
tell('started', process.pid)

const node = await startNode({ data: 'data', shared: true })
const queue = await openQueue('jobs', { brokers: node.addresses })
queue.work(({ value }) => void tell('done', value), { concurrency: 10 })
const stopping = new AbortController()
process.once('SIGINT', () => stopping.abort())
process.send('ready')

for (let number = 0; !stopping.signal.aborted; number++) {
  const [id, startMs] = [`${process.pid}-${number}`, performance.now()]
  await queue.add(id)
  tell('confirmed', { id, tookMs: Math.round(performance.now() - startMs) })
  await sleep(PAUSE_MS)
}
await queue.close()
await node.close()
tell('closed', process.pid)
process.exit()

/**
 * The clients for Node.js in `degraded-disk.ts`, with default settings: kafkajs, the job queue and a
 * replicated state machine. `degraded-disk-clients.ts` describes the lines that it prints.
 *
 *     node test/soak/degraded-disk-load.ts BOOTSTRAP SECONDS
 */
import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'
import { openQueue } from '#libraries/queue/package'
import { openStateMachine } from '#libraries/replicated-log/package'

const PAUSE_MS = 50

export function openNumbers(brokers: string[]) {
  return openStateMachine('numbers', {
    brokers,
    version: 1,
    initial: () => ({ numbers: [] as number[] }),
    apply: (state, number: number) => state.numbers.push(number),
  })
}

function done(client: string, number: number, startMs: number): void {
  console.log(`${client} ${number} ${startMs} ${Date.now()}`)
}

async function repeat(client: string, write: (number: number) => Promise<unknown>): Promise<void> {
  for (let number = 0; ; number++) {
    const startMs = Date.now()
    await write(number).then(
      () => done(client, number, startMs),
      (error: unknown) => console.error(client, String(error)),
    )
    await sleep(PAUSE_MS)
  }
}

if (import.meta.main) {
  const brokers = (process.argv[2] ?? '').split(',')
  setTimeout(() => process.exit(), 1000 * Number(process.argv[3]))
  for (const topic of ['kafkajs', 'kafkajs-flushed']) {
    const producer = new kafkajs.Kafka({ brokers }).producer()
    await producer.connect()
    void repeat(topic, (number) => producer.send({ topic, messages: [{ value: String(number) }] }))
  }
  const queue = await openQueue<{ number: number; startMs: number }>('jobs', { brokers })
  queue.work(async ({ value }) => done('worker', value.number, value.startMs), { concurrency: 10 })
  void repeat('queue', (number) => queue.add({ number, startMs: Date.now() }))
  const machine = await openNumbers(brokers)
  void repeat('machine', (number) => machine.commit(number))
}

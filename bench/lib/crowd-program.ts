/**
 * The program behind ./crowd.ts. For each line on stdin, a {@link Plan} as JSON, it runs that many
 * clients against the benchmark's own nodes on loopback, and prints an {@link Outcome}.
 */
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { habitsOf } from './habits.ts'
import type { Kind } from './habits.ts'
import { HonestClient } from './honest-client.ts'
import type { Habit, Tally } from './honest-client.ts'

const STEP_MS = 10
/** This share of a run does not count for its rate: the clients connect, and the queues fill. */
const RAMP_SHARE = 1 / 4

export interface Plan {
  readonly kind: Kind
  readonly topic: string
  /** For each partition, the ports of all nodes, the leader's first. */
  readonly ports: ReadonlyArray<readonly number[]>
  readonly clients: number
  /** The work that all clients together offer in a second; null: as much as the nodes take. */
  readonly offeredRate: number | null
  readonly durationMs: number
}

export interface Outcome extends Omit<Tally, 'work'> {
  /** The work that was acknowledged in a second. */
  readonly rate: number
  /** The share of a core that this program took. Near 1, it may have been the limit itself. */
  readonly coreShare: number
}

function clientsOf(plan: Plan, tally: Tally): HonestClient[] {
  const { kind, topic, ports, clients, offeredRate } = plan
  const habits = ports.map((_, partition) => habitsOf(kind, topic, partition))
  const msPerWork = offeredRate === null ? 0 : (1000 * clients) / offeredRate
  const nowMs = performance.now()
  return Array.from({ length: clients }, (_, index) => {
    const partition = index % ports.length
    const habit = (habits[partition] as () => Habit)()
    // Real clients do not send in step.
    const startMs = nowMs + (index / clients) * habit.workOfRequest * msPerWork
    return new HonestClient(habit, { startMs, msPerWork }, tally, ports[partition] ?? [])
  })
}

async function carryOut(plan: Plan): Promise<Outcome> {
  const tally: Tally = { work: 0, timeouts: 0, errors: 0, cuts: 0 }
  const clients = clientsOf(plan, tally)
  const timer = setInterval(() => {
    for (const client of clients) client.step(performance.now())
  }, STEP_MS)
  await sleep(plan.durationMs * RAMP_SHARE)
  const before = { work: tally.work, ms: performance.now(), cpu: process.cpuUsage() }
  await sleep(plan.durationMs * (1 - RAMP_SHARE))
  const seconds = (performance.now() - before.ms) / 1000
  const { user, system } = process.cpuUsage(before.cpu)
  clearInterval(timer)
  for (const client of clients) client.end()
  const { work, ...failures } = tally
  const coreShare = (user + system) / 1e6 / seconds
  return { ...failures, rate: (work - before.work) / seconds, coreShare }
}

console.log('ready')
for await (const line of createInterface(process.stdin)) {
  console.log(JSON.stringify(await carryOut(JSON.parse(line) as Plan)))
}

/** The program of a `Player`: plays each seed that it is sent, and answers. */
import { playSeed } from '../seeds.ts'
import { loadSimulation } from '../simulations.ts'
import { Violation } from '../violation.ts'
import type { Job } from './journal.ts'
import type { Message } from './player.ts'

process.on('message', (job: Job) => void play(job))
// A simulated program that was killed may have left a real timer.
process.on('disconnect', () => process.exit())

async function play({ profile, seed }: Job): Promise<void> {
  const simulation = await loadSimulation(profile)
  await send('loaded')
  const { failure } = await playSeed(simulation, seed, { bounds: {}, linesMax: 0 })
  const { user, system } = process.cpuUsage()
  await send({
    failure: failure && (failure instanceof Violation ? failure.message : String(failure.stack)),
    cpuMs: (user + system) / 1000,
    residentBytes: process.memoryUsage.rss(),
  })
}

function send(message: Message): Promise<unknown> {
  return new Promise((resolve) => process.send?.(message, resolve))
}

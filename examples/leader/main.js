/** npm run example:leader -- [name] [brokers]: three processes elect a leader. It is killed, and the other two elect the next. */
import { fork } from 'node:child_process'
import { EventEmitter, on } from 'node:events'
import { join } from 'node:path'

const [name = 'election', given] = process.argv.slice(2)
// Without brokers, the example brings one that keeps its files in memory.
const own = given ? null : await (await import('highwater/testing')).startCluster({ brokers: 1 })
const brokers = given || (own?.bootstrap ?? '')
const news = new EventEmitter()
const candidates = new Map(
  Array.from({ length: 3 }, () => {
    const child = fork(join(import.meta.dirname, 'candidate.js'), [name, brokers])
    child.on('message', (message) => news.emit('leader', message))
    child.on('exit', (code) => code && news.emit('error', new Error('A candidate has failed')))
    return [`process ${child.pid}`, child]
  }),
)

/** The leader that each process has last reported. */
const opinions = new Map()
try {
  for await (const [{ id, leader, term }] of on(news, 'leader')) {
    console.log(`${id}: term ${term} is led by ${leader}`)
    opinions.set(id, leader)
    // The log may still name a leader of an earlier run.
    const isAgreed = [...candidates.keys()].every((each) => opinions.get(each) === leader)
    if (!isAgreed || !candidates.has(leader)) continue
    if (candidates.size < 3) break
    console.log(`killing ${leader}`)
    candidates.get(leader)?.kill('SIGKILL')
    candidates.delete(leader)
  }
} finally {
  for (const child of candidates.values()) child.kill()
  await own?.close()
}

/**
 * Runs in vitest's worker, and repeats each test as its search asks. A new process for each trial would
 * cost a hundred times what most tests do, so a test is marked as failed, and vitest retries it.
 */
import { randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { aroundEach } from 'vitest'
import { Timeline } from '../../src/foundation/simulated/core/timeline.ts'
import { testSignal } from '../../test/harness/current-test.ts'
import { isDue, noticedIn, readProgress, record, testsOf } from './progress.ts'
import { search } from './search.ts'
import type { Search } from './search.ts'

const { env } = process
const names = JSON.parse(env['FLUSHES'] ?? '') as string[]
const notes = env['FLUSHES_REACHED'] ?? ''
const limitMs = Number(env['FLUSHES_LIMIT_MS'])
const entries = readProgress()
const noticedBefore = noticedIn(entries)
const left = new Set(names.filter((name) => !noticedBefore.has(name)))
const searches = new Map<string, { steps: Search; deleted: readonly string[] }>()

// A simulated world that waits for a deleted flush would run on for minutes, also after its test's timeout.
// oxlint-disable-next-line typescript/unbound-method
const { run } = Timeline.prototype
Timeline.prototype.run = function (bounds) {
  testSignal.getStore()?.throwIfAborted()
  return run.call(this, { eventsMax: 100_000, ...bounds })
}

aroundEach(async (runTest, { task, skip }) => {
  const where = { file: task.file.name, test: task.fullTestName }
  let current = searches.get(task.id)
  if (current === undefined) {
    if (!isDue(testsOf(entries, where.file).get(where.test), left, limitMs)) skip()
    record({ ...where, state: 'running' })
    const steps = search([...left], limitMs, (noticed, error) => {
      left.delete(noticed)
      record({ ...where, state: 'running', noticed, error })
    })
    const first = steps.next()
    current = { steps, deleted: first.done ? [] : first.value }
  }

  const trial = await runWithout(current.deleted, runTest)
  const { result } = task
  if (result === undefined) return
  const [error = ''] = String(result.errors?.at(-1)?.message).slice(0, 160).split('\n')
  const step = current.steps.next({ ...trial, error: result.state === 'fail' ? error : null })
  if (step.done) record({ ...where, ...step.value })
  else searches.set(task.id, { ...current, deleted: step.value })
  result.errors = step.done ? [] : [{ name: 'Error', message: 'The search goes on' }]
  result.state = step.done ? 'pass' : 'fail'
})

async function runWithout(deleted: readonly string[], runTest: () => Promise<void>) {
  writeFileSync(notes, '')
  env['FLUSHES_DELETED'] = `,${deleted.map((name) => names.indexOf(name)).join()},`
  env['FLUSH_TRIAL'] = randomUUID()
  const startMs = performance.now()
  await runTest()
  delete env['FLUSH_TRIAL']
  const indexes = readFileSync(notes, 'utf8').split('\n')
  const reached = names.filter((_, index) => indexes.includes(String(index)))
  return { reached, durationMs: performance.now() - startMs }
}

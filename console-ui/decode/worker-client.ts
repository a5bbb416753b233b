/**
 * Runs jobs in the decoder worker, which answers them in order. A job that takes too long ends the
 * worker, so no message can freeze the page.
 */
import type { Job, Reply, Result } from './job.ts'

/** The worker's file name, which the bundler fills in. */
declare const DECODER_FILE: string

const JOB_MS_MAX = 10_000

/** The jobs that were sent and not answered. A search sends many at once, to save round trips. */
const waiting: Array<{ readonly job: Job; readonly resolve: (reply: Reply) => void }> = []
let worker: Worker | null = null
let timer: number | undefined

export async function runJob(job: Job): Promise<Result> {
  const { promise, resolve } = Promise.withResolvers<Reply>()
  if (waiting.push({ job, resolve }) === 1) watchFirst()
  send(job)
  const reply = await promise
  if ('error' in reply) throw new Error(reply.error)
  return reply.result
}

function send(job: Job): void {
  worker ??= start()
  worker.postMessage(job, [])
}

function start(): Worker {
  const started = new Worker(`console/page/${DECODER_FILE}`, { type: 'module' })
  started.addEventListener('message', ({ data }: MessageEvent<Reply>) => {
    if (started === worker) answerFirst(data)
  })
  started.addEventListener('error', () => {
    if (started === worker) giveUp(waiting.length, 'the decoder did not load')
  })
  return started
}

function answerFirst(reply: Reply): void {
  waiting.shift()?.resolve(reply)
  watchFirst()
}

function watchFirst(): void {
  clearTimeout(timer)
  if (waiting.length > 0)
    timer = window.setTimeout(() => giveUp(1, 'the decoder took too long'), JOB_MS_MAX)
}

/** Fails the first jobs, and passes the others to a new worker. */
function giveUp(jobs: number, error: string): void {
  worker?.terminate()
  worker = null
  for (let left = jobs; left > 0; left--) answerFirst({ error })
  for (const { job } of waiting) send(job)
}

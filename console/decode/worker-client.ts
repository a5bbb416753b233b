/** Runs jobs in the decoder worker, one at a time. A job that takes too long ends the worker, so no message can freeze the page. */
import type { Job, Reply } from './codec.ts'

/** The worker's file name, which the bundler fills in. */
declare const DECODER_FILE: string

const JOB_MS_MAX = 10_000

let worker: Worker | null = null
let queue: Promise<unknown> = Promise.resolve()

export async function runJob(job: Job): Promise<string | Uint8Array> {
  const turn = queue.then(() => send(job))
  queue = turn
  const reply = await turn
  if ('error' in reply) throw new Error(reply.error)
  return reply.result
}

function send(job: Job): Promise<Reply> {
  const current = (worker ??= new Worker(`console/page/${DECODER_FILE}`, { type: 'module' }))
  const { promise, resolve } = Promise.withResolvers<Reply>()
  const listening = new AbortController()
  const { signal } = listening
  const giveUp = (error: string): void => {
    current.terminate()
    worker = null
    resolve({ error })
  }
  const timer = setTimeout(() => giveUp('the decoder took too long'), JOB_MS_MAX)
  current.addEventListener('message', ({ data }: MessageEvent<Reply>) => resolve(data), { signal })
  current.addEventListener('error', () => giveUp('the decoder did not load'), { signal })
  current.postMessage(job, [])
  return promise.finally(() => {
    clearTimeout(timer)
    listening.abort()
  })
}

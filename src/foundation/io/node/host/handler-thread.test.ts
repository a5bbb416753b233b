import { afterEach, beforeEach, expect, test } from 'vitest'
import { HandlerThread } from './handler-thread.ts'

/** `stream` writes without end. Any other call tells its body, and how the streams stand. */
const HANDLER = `
  import { answerParent } from '${new URL('handler-thread.ts', import.meta.url).href}'
  process.removeAllListeners('warning')
  const seen = { written: 0, open: 0 }
  answerParent(async ({ extra, body, signal, askParent }) => {
    if (extra === 'ask') body = await Promise.all([1, 2].map((it) => askParent(it).catch(String)))
    if (extra === 'fail') throw new Error('broken')
    const stream = async (write) => {
      seen.open += 1
      while (!signal.aborted && seen.written < 1000) await write(++seen.written + ' ')
      await write('too late')
      seen.open -= 1
    }
    const text = JSON.stringify({ ...seen, body })
    return { status: 201, headers: { 'X-Job': extra }, body: extra === 'stream' ? stream : text }
  })`

let thread: HandlerThread
beforeEach(() => {
  thread = new HandlerThread(new URL(`data:text/javascript,${encodeURIComponent(HANDLER)}`))
})
afterEach(() => thread.close())

const call = (job: string, init = {}) =>
  thread.fetch(new Request('http://node/', init), async () => job)
const seen = async () => (await (await call('look')).json()) as { written: number; open: number }

test('status, headers and text pass both ways', async () => {
  const body = 'Grüße 🌊'.repeat(50_000)
  const response = await call('echo', { method: 'POST', body })
  expect([response.status, response.headers.get('x-job')]).toEqual([201, 'echo'])
  expect(await response.json()).toMatchObject({ body })
})

test('a stream waits for its reader, and loses nothing', async () => {
  const response = await call('stream')
  for (let round = 0; round < 10; round++) expect((await seen()).written).toBeLessThan(5)
  const numbers = Array.from({ length: 1_000 }, (_, index) => index + 1)
  expect(await response.text()).toBe(`${numbers.join(' ')} too late`)
})

test('a writer that waits goes on when the reader leaves', async () => {
  const response = await call('stream')
  expect(await seen()).toMatchObject({ open: 1 })
  await response.body?.cancel()
  await expect.poll(seen).toMatchObject({ open: 0 })
})

test('a HEAD request starts no stream', async () => {
  await call('stream', { method: 'HEAD' })
  expect(await seen()).toMatchObject({ written: 0 })
})

test('a handler that throws fails only its own call', async () => {
  await expect(call('fail')).rejects.toThrow('did not answer')
  expect(await seen()).toMatchObject({ open: 0 })
})

test("a handler's questions go to the caller of its request", async () => {
  const answerWorker = (question: unknown) =>
    question === 1 ? Promise.resolve('one') : Promise.reject(new Error('not known'))
  const response = await thread.fetch(new Request('http://node/'), async () => 'ask', answerWorker)
  expect(await response.json()).toMatchObject({ body: ['one', 'Error: not known'] })
})

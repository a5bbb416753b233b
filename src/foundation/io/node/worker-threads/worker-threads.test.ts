import { expect, onTestFinished, test } from 'vitest'
import { startThread } from './index.ts'

/** It also posts on `parentPort`, as Node does under `--watch`. */
const ENTRY = `
  import { parentPort } from 'node:worker_threads'
  import { joinParent } from '${new URL('index.ts', import.meta.url).href}'
  for (const message of [{ 'watch:import': ['a.js'] }, { id: 0, error: 'not ours' }, null]) {
    parentPort.postMessage(message)
  }
  joinParent(({ data, peer, notify }) => ({
    add: async (number) => data + await peer.double(number),
    fail() { throw new Error('refused') },
    crash() {
      for (let count = 0; count < 2000; count++) notify.note(count)
      throw new RangeError('a bug')
    },
    hang: () => new Promise(() => {}),
  }))`

interface Functions {
  add(number: number): Promise<number>
  fail(): Promise<void>
  crash(): void
  hang(): Promise<void>
}

function start() {
  const notes: number[] = []
  const functions = { double: (it: number) => 2 * it, note: (it: number) => notes.push(it) }
  const entry = new URL(`data:text/javascript,${encodeURIComponent(ENTRY)}`)
  const thread = startThread<Functions>(entry, { data: 1, functions })
  onTestFinished(() => thread.end())
  return { ...thread, notes }
}

test('a thread and its parent call each other, whatever else is posted on parentPort', async () => {
  const { peer } = start()
  expect(await peer.add(20)).toBe(41)
  await expect(peer.fail()).rejects.toThrow('refused')
  expect(await peer.add(1)).toBe(3)
})

test('a crash of a thread is reported after its last messages, and rejects all calls', async () => {
  const { peer, notify, ended, notes } = start()
  const open = peer.hang().catch(String)
  notify.crash()
  expect(await ended).toEqual(new RangeError('a bug'))
  expect(notes).toHaveLength(2000)
  expect(await open).toBe('Error: The worker thread did not answer: a bug')
  await expect(peer.add(1)).rejects.toThrow('did not answer: a bug')
})

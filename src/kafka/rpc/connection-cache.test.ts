import { expect, test } from 'vitest'
import { ConnectionCache } from './connection-cache.ts'
import type { NodeConnection } from './node-connection.ts'

function connect(): Promise<NodeConnection> {
  let onClosed = (): void => {}
  const connection = {
    isClosed: false,
    onClosed: (handler: () => void) => (onClosed = handler),
    close() {
      connection.isClosed = true
      onClosed()
    },
  }
  return Promise.resolve(connection as unknown as NodeConnection)
}

const refuse = (): Promise<NodeConnection> => Promise.reject(new Error('refused'))

test('callers with the same key share a connection until it closes', async () => {
  const cache = new ConnectionCache()
  const [first, second] = await Promise.all([cache.get('a', connect), cache.get('a', connect)])
  expect(second).toBe(first)
  expect(await cache.get('b', connect)).not.toBe(first)
  first.close()
  expect((await cache.get('a', connect)).isClosed).toBe(false)
})

test('a failed attempt is not kept, nor a connection that closed while it was opened', async () => {
  const cache = new ConnectionCache()
  await expect(cache.get('a', refuse)).rejects.toThrow('refused')
  const broken = await connect()
  broken.close()
  expect(await cache.get('a', () => Promise.resolve(broken))).toBe(broken)
  expect((await cache.get('a', connect)).isClosed).toBe(false)
})

test('a connection that is dropped while it opens arrives closed', async () => {
  const cache = new ConnectionCache()
  const wasClosed = cache.get('a', connect).then(({ isClosed }) => isClosed)
  void cache.drop('a')
  expect(await wasClosed).toBe(true)
})

test('the end of a dropped connection does not remove its successor', async () => {
  const cache = new ConnectionCache()
  await cache.get('a', connect)
  const dropped = cache.drop('a')
  const successor = cache.get('a', connect)
  await dropped
  expect(cache.get('a', connect)).toBe(successor)
})

test('dropping all also closes the connection to which a caller falls back meanwhile', async () => {
  const cache = new ConnectionCache()
  const fallback = cache.get('a', refuse).catch(() => cache.get('b', connect))
  await cache.dropAll()
  expect((await fallback).isClosed).toBe(true)
})

/** test/package/node.e2e.ts has the rest, because a node of the package starts much sooner. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startNode } from '#app/node/embedded'
import type { NodeOptions } from '#app/node/embedded'

test('a node serves on free ports of loopback, and stops cleanly', async () => {
  const data = mkdtempSync(join(tmpdir(), 'highwater-embedded-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const node = await startNode({ data, settings: { 'log.dir.reserve.bytes': 0 } })
  try {
    expect(node.addresses).toEqual([expect.stringMatching(/^127\.0\.0\.1:(?!9092$|0$)\d+$/)])
    expect(node.httpUrl).toMatch(/^http:\/\/127\.0\.0\.1:(?!9644$|0$)\d+$/)
    expect(node.schemaRegistryUrl).toBeNull()
  } finally {
    await Promise.all([node.close(), node[Symbol.asyncDispose]()])
  }
  expect(existsSync(join(data, '.kafka_cleanshutdown'))).toBe(true)
})

test.each([
  ['./data', 'wanted an object'],
  [null, 'wanted an object'],
  [{ dir: './data' }, "no option 'dir'. It takes data, config, settings"],
  [{ data: '' }, 'data: wanted a path'],
  [{ data: './a,b' }, 'without a comma'],
  [{ settings: ['num.partitions=2'] }, 'settings: wanted an object'],
  [{ settings: new Map([['num.partitions', 2]]) }, 'settings: wanted an object'],
  [{ settings: { 'num.partitions': null } }, 'settings: wanted an object'],
  [{ settings: { 'num.partitions=2': '' } }, 'settings: wanted an object'],
  [{ settings: { 'log.retention.hour': -1 } }, 'did you mean log.retention.hours?'],
  [{ settings: { 'backup.uri': 'file:///backup' } }, 'did you mean backup.url?'],
  [{ shared: 'yes' }, 'shared: wanted true or false'],
  [{ shared: true, config: 'server.properties' }, 'name its directory with data'],
  [{ onLog: true }, 'onLog: wanted a function'],
])('the options %j are refused', async (options, words) => {
  await expect(startNode(options as NodeOptions)).rejects.toMatchObject({
    name: 'NodeError',
    code: 'INVALID_CONFIG',
    message: expect.stringContaining(words),
  })
})

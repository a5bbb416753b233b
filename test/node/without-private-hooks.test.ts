/**
 * A node on a Node.js that has none of the hooks that docs/internals/private-hooks.md lists.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { eventually } from '../harness/eventually.ts'
import { alertForStranger, checkLongBatches, startOn } from '../harness/hooked-node.ts'

const HIDE = ['--import', import.meta.resolve('./hide-private-hooks.fixture.ts')]
const AS_NODE_99 = [
  '--import',
  "data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '99.0.0' })",
]

test('with all private fields hidden, a node serves long and compressed batches, with and without TLS', async () => {
  const node = await startOn(process.execPath, ...HIDE)
  await checkLongBatches(node, 'long')
  expect(await alertForStranger(node)).toBe('unknown ca')

  // The node has looked for each hook, and for no other of the hidden fields.
  const refused = () => node.process.stderr.match(/(?<=^refused: ).*/gm)
  await eventually('an idle moment', () => refused()?.find((it) => it === 'setFlagsFromString'))
  expect(refused()?.toSorted()).toEqual([
    'Socket._handle',
    'TLSSocket._handle',
    'createGunzip._handle',
    'createGunzip._writeState',
    'createZstdDecompress._handle',
    'createZstdDecompress._writeState',
    'setFlagsFromString',
  ])
  await checkLongBatches(node, 'afterwards', ['gzip'])
  expect(await node.process.stop()).toMatchObject({ code: 0 })
})

test('on a version of Node that was never tested, a node serves and tries no private hook', async () => {
  const node = await startOn(process.execPath, ...HIDE, ...AS_NODE_99)
  await checkLongBatches(node, 'long')
  expect(await alertForStranger(node)).toBeNull()
  expect(await node.process.stop()).toMatchObject({ code: 0 })
  expect(node.process.stderr).not.toMatch(/^refused: /m)
})

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { folderStore } from '../../folder-store.ts'
import { ObjectStoreError } from '../../object-store.ts'
import type { ObjectStore } from '../../object-store.ts'
import { nodeDisk } from '../disk/disk.ts'
import { nodeEntropy } from '../entropy.ts'
import { withProbe } from './probe.ts'

type Flaw = (sound: ObjectStore) => Partial<ObjectStore>

const CONTENT = [Buffer.from('content')]

/** A probed folder, some of whose methods are replaced until `fix` is called. */
function flawed(flaw: Flaw) {
  const root = mkdtempSync(join(tmpdir(), 'highwater-probe-')).replaceAll('\\', '/')
  onTestFinished(() => rmSync(root, { recursive: true }))
  const [inner, sound] = [1, 2].map(() => folderStore(nodeDisk, nodeEntropy, root)) as [
    ObjectStore,
    ObjectStore,
  ]
  const methods = flaw(sound)
  const warnings: string[] = []
  return {
    store: withProbe(Object.assign(inner, methods), nodeEntropy, (it) => warnings.push(it)),
    warnings,
    names: () => readdirSync(join(root, 'a')).sort(),
    fix: () => Object.keys(methods).forEach((name) => Reflect.deleteProperty(inner, name)),
  }
}

it.each<[string, Flaw]>([
  ['does not find an object', () => ({ get: () => Promise.resolve(null) })],
  ['gives back other bytes', (it) => ({ put: (key) => it.put(key, CONTENT) })],
  ['gives wrong bytes when it is asked for a range', (it) => ({ get: (key) => it.get(key) })],
  ['does not list', () => ({ list: () => Promise.resolve({ objects: [], next: null }) })],
])('a store that %s gets no content until it is fixed', async (words, flaw) => {
  const { store, names, fix } = flawed(flaw)
  await expect(store.put('a/b', CONTENT)).rejects.toThrow(`the store ${words}`)
  expect(names()).toEqual([])
  await store.put('a/empty', [])
  fix()
  await store.put('a/b', CONTENT)
  expect(names()).toEqual(['b', 'empty'])
})

it.each<[string, ObjectStore['delete']]>([
  ['no permission', () => Promise.reject(new ObjectStoreError('DENIED', 'no permission'))],
  ['is still there', () => Promise.resolve()],
])('a store that does not delete keeps a backup, with one warning: %s', async (words, remove) => {
  const { store, names, warnings } = flawed(() => ({ delete: remove }))
  await Promise.all([store.put('a/b', CONTENT), store.put('a/c', CONTENT)])
  await store.put('a/d', CONTENT)
  expect(names()).toEqual(['b', 'c', 'd', expect.stringMatching(/^probe-/)])
  expect(warnings).toEqual([expect.stringMatching(`retention frees nothing: .*${words}`)])
})

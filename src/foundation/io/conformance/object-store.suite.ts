import { describe, expect } from 'vitest'
import { ObjectStoreError } from '../object-store.ts'
import type { ListCursor, ObjectStore } from '../object-store.ts'
import { conforms } from './harness.fixture.ts'
import type { Harness, MakeHarness } from './harness.fixture.ts'

export interface Stores {
  /** Opens a store that is empty, and that no other test uses. */
  empty(harness: Harness): ObjectStore | Promise<ObjectStore>
  /** Opens a store whose bucket or folder does not exist. */
  missing(harness: Harness): ObjectStore | Promise<ObjectStore>
  /** More objects than fit on a page, if a test can afford to write that many. */
  readonly manyObjects?: number
}

/** What every {@link ObjectStore} must do while no fault happens. */
export function storeConformance(name: string, make: MakeHarness, stores: Stores): void {
  const test: Test = (title, body, kind = 'empty') =>
    conforms(make, title, async (harness) => {
      const store = await stores[kind](harness)
      try {
        await body(store)
      } finally {
        store.close()
      }
    })
  describe(`${name} conforms to ObjectStore`, () => {
    objects(test)
    listings(test, stores.manyObjects ?? 5)
    refusals(test)
  })
}

type Test = (
  title: string,
  body: (store: ObjectStore) => Promise<void>,
  kind?: 'empty' | 'missing',
) => void

function objects(test: Test): void {
  test('joins the parts of an object, and takes it twice', async (store) => {
    const large = Buffer.alloc(300_000, 'seven..')
    const parts = [Buffer.from('a'), Buffer.alloc(0), large.subarray(3), new Uint8Array([0, 255])]
    await Promise.all([store.put('a/B_1.x-y', parts), store.put('a/B_1.x-y', parts)])
    expect((await store.get('a/B_1.x-y'))?.equals(Buffer.concat(parts))).toBe(true)
  })

  test('tells an empty object from a missing one', async (store) => {
    await store.put('empty', [])
    expect(await store.get('empty')).toEqual(Buffer.alloc(0))
    expect(await store.get('empty', { position: 0, sizeBytes: 1 })).toEqual(Buffer.alloc(0))
    expect(await store.get('other')).toBeNull()
    expect(await store.get('no/such/folder', { position: 5, sizeBytes: 1 })).toBeNull()
  })

  test('reads ranges, and gives fewer bytes at the end', async (store) => {
    await store.put('a/digits', [Buffer.from('0123456789')])
    const read = async (position: number, sizeBytes: number) =>
      (await store.get('a/digits', { position, sizeBytes }))?.toString()
    expect(await read(0, 1)).toBe('0')
    expect(await read(3, 4)).toBe('3456')
    expect(await read(0, 99)).toBe('0123456789')
    expect(await read(8, 5)).toBe('89')
    expect(await read(10, 5)).toBe('')
    expect(await read(99, 5)).toBe('')
  })

  test('deletes one object, also a missing one', async (store) => {
    await putAll(store, ['a/1', 'a/10'])
    for (const key of ['a/1', 'a/1', 'b/c/d']) await store.delete(key)
    expect(await store.get('a/1')).toBeNull()
    expect(await keysOf(store, 'a/')).toEqual(['a/10'])
  })
}

function listings(test: Test, manyObjects: number): void {
  test('lists one folder in the order of the keys, with sizes', async (store) => {
    await putAll(store, ['top', 'a/b', 'a/_', 'a/Z', 'a/9', 'a/10', 'ab/other'])
    await putAll(store, ['a/c/deeper'])
    expect(await keysOf(store, 'a/')).toEqual(['a/10', 'a/9', 'a/Z', 'a/_', 'a/b'])
    expect(await objectsOf(store, 'a/c/')).toEqual([{ key: 'a/c/deeper', sizeBytes: 10 }])
    expect(await keysOf(store, 'a/none/')).toEqual([])
    expect(await store.folders()).toEqual(['a', 'ab'])
  })

  test('lists behind a key, which need not exist', async (store) => {
    await putAll(store, ['a/1', 'a/3', 'a/5'])
    expect(await keysOf(store, 'a/', { after: 'a/1' })).toEqual(['a/3', 'a/5'])
    expect(await keysOf(store, 'a/', { after: 'a/4' })).toEqual(['a/5'])
    expect(await keysOf(store, 'a/', { after: 'a/5' })).toEqual([])
  })

  test('lists each object once over all pages', async (store) => {
    const keys = Array.from({ length: manyObjects }, (_, index) => `a/${10_000 + index}`)
    await putAll(store, keys)
    expect(await keysOf(store, 'a/')).toEqual(keys)
    expect(await keysOf(store, 'a/', { after: 'a/10000' })).toEqual(keys.slice(1))
  })
}

function refusals(test: Test): void {
  const everyCall = (store: ObjectStore) =>
    codesOf([
      store.put('a/b', []),
      store.get('a/b'),
      store.list('a/'),
      store.folders(),
      store.delete('a/b'),
    ])

  test(
    'a store that does not exist never looks empty',
    async (store) => {
      const [put, ...others] = await everyCall(store)
      // SeaweedFS would create the bucket, and says that the key may not.
      expect(['NO_STORE', 'DENIED']).toContain(put)
      expect(others).toEqual(Array(4).fill('NO_STORE'))
    },
    'missing',
  )

  test('refuses keys that could leave the store', async (store) => {
    const keys = ['../a', 'a/../../b', '/a', 'a//b', 'a/', '', 'a?b', 'a\\b', 'a%2Fb']
    const calls = [...keys.map((key) => store.delete(key)), store.list('a'), store.list('../')]
    expect(new Set(await codesOf(calls))).toEqual(new Set(['INVALID']))
  })

  test('ends running and later calls when it is closed', async (store) => {
    const running = codesOf([store.get('a/b')])
    store.close()
    expect([...(await running), ...(await everyCall(store))]).toEqual(Array(6).fill('CLOSED'))
  })
}

/** Each object holds its key. */
async function putAll(store: ObjectStore, keys: readonly string[]): Promise<void> {
  const rest = keys.values()
  const putRest = async (): Promise<void> => {
    for (const key of rest) await store.put(key, [Buffer.from(key)])
  }
  await Promise.all(Array.from({ length: 8 }, putRest))
}

async function objectsOf(store: ObjectStore, folder: string, cursor?: ListCursor) {
  let page = await store.list(folder, cursor)
  const all = [...page.objects]
  while (page.next !== null) {
    page = await store.list(folder, page.next)
    all.push(...page.objects)
  }
  return all
}

async function keysOf(store: ObjectStore, folder: string, cursor?: ListCursor): Promise<string[]> {
  return (await objectsOf(store, folder, cursor)).map(({ key }) => key)
}

async function codesOf(calls: ReadonlyArray<Promise<unknown>>): Promise<unknown[]> {
  return (await Promise.allSettled(calls)).map((result) =>
    result.status === 'rejected' && result.reason instanceof ObjectStoreError
      ? result.reason.code
      : result,
  )
}

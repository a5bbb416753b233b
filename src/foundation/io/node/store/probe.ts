/**
 * Finds out whether a store does what a backup needs, before a backup is written to it. A server that
 * takes every write may still answer a range wrongly, and that would show on the day of the restore.
 */
import type { Entropy } from '../../entropy.ts'
import { ObjectStoreError } from '../../object-store.ts'
import type { ListCursor, ObjectStore } from '../../object-store.ts'

/** No object of an archive has such a name, so readers and cleaning pass over one that stays behind. */
const NAME_START = 'probe-'
const CONTENT = Buffer.from('Highwater has tested its store with this object. You may delete it.\n')
/** One in the middle, and one that passes the end. */
const RANGES = [10, CONTENT.length - 5].map((position) => ({ position, sizeBytes: 20 }))

/**
 * `store`, which takes no content until it has passed the probe. The probe runs in the folder of
 * the first such write, so it needs no other permission and makes no folder of its own.
 *
 * Empty objects pass at once: they are all that readers write, and all that cleaning needs to make
 * room in a full store.
 *
 * @param onWarning told if the store does not delete. A backup that grows is better than none.
 */
export function withProbe(
  store: ObjectStore,
  entropy: Entropy,
  onWarning: (message: string) => void,
): ObjectStore {
  // Each attempt uses the same name, so those that fail leave at most one object.
  const name = NAME_START + entropy.randomBytes(8).toString('hex')
  let passing: Promise<void> | null = null
  return {
    url: store.url,
    async put(key, parts) {
      if (parts.some(({ length }) => length > 0)) {
        const folder = key.slice(0, key.lastIndexOf('/') + 1)
        await (passing ??= probe(store, folder, folder + name, onWarning).catch(
          (error: unknown) => {
            passing = null
            throw error
          },
        ))
      }
      return store.put(key, parts)
    },
    get: (key, range) => store.get(key, range),
    list: (folder, cursor) => store.list(folder, cursor),
    folders: () => store.folders(),
    delete: (key) => store.delete(key),
    close: () => store.close(),
  }
}

async function probe(
  store: ObjectStore,
  folder: string,
  key: string,
  onWarning: (message: string) => void,
): Promise<void> {
  await store.put(key, [CONTENT])
  let flaw: string | null
  try {
    flaw = await flawOf(store, folder, key)
  } finally {
    const cause = await whyItStays(store, key)
    if (cause !== null) {
      onWarning(`The store ${store.url} does not delete, so retention frees nothing: ${cause}`)
    }
  }
  if (flaw === null) return
  throw new ObjectStoreError('INVALID', `Cannot keep a backup in ${store.url}: the store ${flaw}`)
}

async function flawOf(store: ObjectStore, folder: string, key: string): Promise<string | null> {
  const whole = await store.get(key)
  if (whole === null) return 'does not find an object that it has just taken'
  if (!whole.equals(CONTENT)) return 'gives back other bytes than it has taken'
  for (const range of RANGES) {
    const wanted = CONTENT.subarray(range.position, range.position + range.sizeBytes)
    const isRight = (await store.get(key, range))?.equals(wanted) === true
    if (!isRight) return 'gives wrong bytes when it is asked for a range of an object'
  }
  const isListed = await lists(store, folder, key)
  return isListed ? null : 'does not list an object that it has just taken'
}

async function lists(store: ObjectStore, folder: string, key: string): Promise<boolean> {
  let cursor: ListCursor | null = { after: folder + NAME_START }
  while (cursor !== null) {
    const { objects, next } = await store.list(folder, cursor)
    if (objects.some((object) => object.key === key)) return true
    cursor = next
  }
  return false
}

/** Deletes the object. Null if it is gone, or if an outage hides the answer. */
async function whyItStays(store: ObjectStore, key: string): Promise<string | null> {
  try {
    await store.delete(key)
    return (await store.get(key)) === null ? null : `${key} is still there after its deletion`
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    return error.code === 'UNAVAILABLE' || error.code === 'CLOSED' ? null : error.message
  }
}

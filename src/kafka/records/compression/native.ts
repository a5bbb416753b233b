import { loadPackage } from '#foundation/base'
import type { LazyPackage } from '#foundation/base'
import { RecordsError } from '../error.ts'

/**
 * Returns a function that loads a native codec on first use, so that unused codecs do not slow down
 * the start. That function throws `CODEC_UNAVAILABLE` if the codec is missing, as in a bundle.
 */
export function lazyNative(name: LazyPackage): () => unknown {
  let loaded: unknown = null
  return () => {
    if (loaded !== null) return loaded
    try {
      loaded = loadPackage(name)
      return loaded
    } catch (error) {
      throw new RecordsError(
        'CODEC_UNAVAILABLE',
        `Cannot load the codec '${name}': ${(error as Error).message}`,
        { cause: error },
      )
    }
  }
}

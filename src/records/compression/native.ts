import { createRequire } from 'node:module'
import { RecordsError } from '../error.ts'

const require = createRequire(import.meta.url)

/**
 * Returns a function that loads a native codec on first use, so that unused codecs do not slow down
 * the start. That function throws `CODEC_UNAVAILABLE` if the platform has no build of the codec.
 */
export function lazyNative(name: string): () => unknown {
  let loaded: unknown = null
  return () => {
    if (loaded !== null) return loaded
    try {
      loaded = require(name) as unknown
      return loaded
    } catch (error) {
      throw new RecordsError(
        'CODEC_UNAVAILABLE',
        `Cannot load the codec '${name}': found no build for ${process.platform}-${process.arch}`,
        { cause: error },
      )
    }
  }
}

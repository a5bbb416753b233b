/**
 * Wraps the archiver's object store and source. The wrappers count the store's requests and
 * uploaded bytes, and refuse all calls once the archiver has stopped.
 */
import type { ObjectStore } from '#foundation/io'
import { ArchiveError } from '../errors.ts'
import type { Source } from '../source.ts'

export class Connections {
  readonly store: ObjectStore
  readonly source: Source
  requests = 0
  uploadedBytes = 0
  #isClosed = false

  constructor(store: ObjectStore, source: Source) {
    const request = <T>(call: () => Promise<T>): Promise<T> => {
      if (!this.#isClosed) this.requests++
      return this.#whileOpen(call)
    }
    this.store = {
      url: store.url,
      put: async (key, parts) => {
        await request(() => store.put(key, parts))
        for (const part of parts) this.uploadedBytes += part.length
      },
      get: (key, range) => request(() => store.get(key, range)),
      list: (folder, cursor) => request(() => store.list(folder, cursor)),
      folders: () => request(() => store.folders()),
      delete: (key) => request(() => store.delete(key)),
      close: () => this.close(),
    }
    const { ancestry } = source
    this.source = {
      ancestry: {
        stamps: () => this.#whileOpen(() => ancestry.stamps()),
        keep: (stamps) => this.#whileOpen(() => ancestry.keep(stamps)),
        compare: (point, readFile) => this.#whileOpen(() => ancestry.compare(point, readFile)),
      },
      read: () => this.#whileOpen(() => source.read()),
      fetch: (wants, bytesMax) => this.#whileOpen(() => source.fetch(wants, bytesMax)),
      expiredEnds: (logs, lastExact) =>
        this.#whileOpen(async () => source.expiredEnds?.(logs, lastExact) ?? new Map()),
      markOf: (header) => source.markOf(header),
    }
  }

  /** Refuses later calls. The store and the source themselves stay open: they are the caller's. */
  close(): void {
    this.#isClosed = true
  }

  #whileOpen<T>(call: () => Promise<T>): Promise<T> {
    return this.#isClosed ? Promise.reject(stopped()) : call()
  }
}

export function stopped(): ArchiveError {
  return new ArchiveError('CLOSED', 'The archiver has stopped')
}

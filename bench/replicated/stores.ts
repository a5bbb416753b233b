/** A map of texts on either system, behind one interface. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { deserialize, serialize } from 'node:v8'
import type * as built from '#libraries/replicated-log/package'

export interface Place {
  readonly kind: keyof typeof STORES
  readonly addresses: readonly string[]
  /** The built checkout, or where etcd's client is installed. */
  readonly folder: string
  /** Of the log, or the prefix of the keys. */
  readonly name: string
}

export type Entry = readonly [key: string, value: string]

export interface Store {
  /** Resolves when the entries are committed, as one change. */
  put(entries: readonly Entry[]): Promise<unknown>
  /** All entries, in this process's memory. */
  load(): Promise<ReadonlyMap<string, string>>
  /** Drops the history, where that does not happen by itself. */
  compact?(): Promise<void>
  close(): Promise<void>
}

/** Loads the library, and returns the function that connects. */
type Library = (folder: string) => (place: Place) => Promise<Store>

const highwater: Library = (folder) => {
  const { openStateMachine } = requireIn(folder)('./dist/log/replicated.js') as typeof built
  return async ({ name, addresses }) => {
    const machine = await openStateMachine(name, {
      brokers: addresses,
      initial: () => new Map<string, string>(),
      apply(map, entries: readonly Entry[]) {
        for (const [key, value] of entries) map.set(key, value)
      },
      stateFormat: { encode: serialize, decode: deserialize },
    })
    return {
      put: (entries) => machine.commit(entries),
      load: () => machine.sync().then(() => machine.state),
      close: () => machine.close(),
    }
  }
}

/** The fields of etcd's responses that are used here. */
interface Answer {
  readonly header: { readonly member_id: string; readonly revision: string }
  readonly leader: string
  readonly kvs: ReadonlyArray<{ readonly key: Buffer; readonly value: Buffer }>
  readonly more: boolean
}

type Method = (request: object, done: (error: Error | null, answer: Answer) => void) => void
type Client = Record<'put' | 'txn' | 'range' | 'compact' | 'status', Method> & { close(): void }
type Service = new (address: string, credentials: unknown, options: object) => Client

const PAGE_KEYS = 10_000

const etcd: Library = (folder) => {
  const load = requireIn(folder)
  const grpc = load('@grpc/grpc-js') as {
    credentials: { createInsecure(): unknown }
    loadPackageDefinition(it: unknown): { etcdserverpb: Record<'KV' | 'Maintenance', Service> }
  }
  const loader = load('@grpc/proto-loader') as { loadSync(path: string, how: object): unknown }
  const how = { keepCase: true, longs: String, defaults: true }
  const definition = loader.loadSync(load.resolve('etcd3/proto/rpc.proto'), how)
  const { KV, Maintenance } = grpc.loadPackageDefinition(definition).etcdserverpb
  const connect = (service: Service, address: string): Client =>
    new service(address, grpc.credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
    })
  const call = (client: Client, method: Exclude<keyof Client, 'close'>, request: object) =>
    promisify(client[method].bind(client))(request)

  /** Any other member would pass each write on to it. */
  async function leaderAmong(addresses: readonly string[]): Promise<string> {
    for (const address of addresses) {
      const client = connect(Maintenance, address)
      const { leader, header } = await call(client, 'status', {}).finally(() => client.close())
      if (leader === header.member_id) return address
    }
    throw new Error('Cannot connect to etcd: it has no leader')
  }

  return async ({ name, addresses }) => {
    const client = connect(KV, await leaderAmong(addresses))
    const putOf = ([key, value]: Entry) => ({
      key: Buffer.from(`${name}/${key}`),
      value: Buffer.from(value),
    })
    return {
      put: (entries) =>
        entries.length === 1
          ? call(client, 'put', putOf(entries[0] as Entry))
          : call(client, 'txn', { success: entries.map((it) => ({ request_put: putOf(it) })) }),
      async load() {
        const map = new Map<string, string>()
        // '0' is the character after '/'.
        const range = { range_end: Buffer.from(`${name}0`), limit: PAGE_KEYS }
        for (let from = `${name}/`; ;) {
          const { kvs, more } = await call(client, 'range', { ...range, key: Buffer.from(from) })
          for (const { key, value } of kvs) map.set(String(key), String(value))
          if (!more) return map
          from = `${String(kvs.at(-1)?.key)}\0`
        }
      },
      async compact() {
        const { header } = await call(client, 'range', { key: Buffer.from(name) })
        await call(client, 'compact', { revision: header.revision, physical: true })
      },
      close: async () => client.close(),
    }
  }
}

export const STORES = { highwater, etcd }

function requireIn(folder: string): NodeJS.Require {
  return createRequire(join(folder, 'package.json'))
}

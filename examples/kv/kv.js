/**
 * A key-value store: a Map in memory, as the state of a state machine.
 *
 * The machine commits each change to its log, and only then applies it. So what `get` answers has survived a power cut already. A start loads the
 * newest snapshot and replays the changes after it. A snapshot is taken whenever the log has grown by `snapshotBytes`, so that a start stays short.
 *
 * With `brokers`, the log is on a cluster, and any number of processes share the store. Each has its own Map, which may lag: see `sync`.
 */
import { openStateMachine } from 'highwater/log'

/**
 * @typedef {{ key: string, value: string | null }} Change null deletes the key
 * @typedef {import('highwater/log').StateMachine<Map<string, string>, readonly Change[]>
 *   | import('highwater/log/replicated').StateMachine<Map<string, string>, readonly Change[]>} Machine
 * @typedef {{ brokers?: string[] | undefined, io?: import('highwater/log').LogIo, snapshotBytes?: number }} StoreOptions
 */

/**
 * @param {string} path a directory, or with `brokers` the name of a log
 * @param {StoreOptions} [options]
 */
export async function openStore(path, { brokers, io, snapshotBytes = 1024 * 1024 } = {}) {
  /** @type {import('highwater/log').StateMachineOptions<Map<string, string>, readonly Change[], void>} */
  const definition = {
    version: 1,
    initial: () => new Map(),
    apply,
    // JSON has no Map, so a snapshot lists the entries.
    stateFormat: {
      encode: (map) => JSON.stringify([...map]),
      decode: (bytes) => new Map(JSON.parse(bytes.toString())),
    },
    snapshotBytes,
  }
  if (brokers !== undefined) {
    const replicated = await import('highwater/log/replicated')
    return new Store(await replicated.openStateMachine(path, { ...definition, brokers }))
  }
  const files = { segmentBytes: Math.max(snapshotBytes, 4096), ...(io && { io }) }
  return new Store(await openStateMachine(path, { ...definition, ...files }))
}

/**
 * The same for what is written now and what is replayed.
 *
 * @param {Map<string, string>} map
 * @param {readonly Change[]} changes
 */
function apply(map, changes) {
  for (const { key, value } of changes) {
    if (value === null) map.delete(key)
    else map.set(key, value)
  }
}

export class Store {
  #machine

  /** @param {Machine} machine */
  constructor(machine) {
    this.#machine = machine
  }

  /** @param {string} key */
  get(key) {
    return this.#machine.state.get(key)
  }

  get size() {
    return this.#machine.state.size
  }

  entries() {
    return this.#machine.state.entries()
  }

  /**
   * @param {string} key
   * @param {string} value
   */
  set(key, value) {
    return this.write([{ key, value }])
  }

  /** @param {string} key */
  delete(key) {
    return this.write([{ key, value: null }])
  }

  /**
   * Several changes, all or nothing: they are one record. Resolves when they survive a power cut and can be seen.
   *
   * @param {readonly Change[]} changes
   */
  write(changes) {
    return this.#machine.commit(changes)
  }

  /** Resolves when `get` shows every write that was confirmed to any process before the call. */
  async sync() {
    await this.#machine.sync()
  }

  /** What opening a directory found: see `recovery` of the log. Null on a cluster. */
  get recovery() {
    const { log } = this.#machine
    return 'recovery' in log ? log.recovery : null
  }

  close() {
    return this.#machine.close()
  }
}

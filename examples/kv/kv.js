/**
 * A key-value store: a Map in memory, as the state of a state machine.
 *
 * The machine commits each change to its log, and only then applies it. So what `get` answers has survived a power cut already. A start loads the
 * newest snapshot and replays the changes after it. A snapshot is taken whenever the log has grown by `snapshotBytes`, so that a start stays short.
 */
import { openStateMachine } from 'highwater/log'

/**
 * @typedef {{ key: string, value: string | null }} Change null deletes the key
 * @typedef {{ io?: import('highwater/log').LogIo, snapshotBytes?: number }} StoreOptions
 */

/**
 * @param {string} path
 * @param {StoreOptions} [options]
 */
export async function openStore(path, { io, snapshotBytes = 1024 * 1024 } = {}) {
  const machine = await openStateMachine(path, {
    initial: () => /** @type {Map<string, string>} */ (new Map()),
    apply,
    // JSON has no Map, so a snapshot lists the entries.
    stateFormat: {
      encode: (map) => JSON.stringify([...map]),
      decode: (bytes) => new Map(JSON.parse(bytes.toString())),
    },
    snapshotBytes,
    segmentBytes: Math.max(snapshotBytes, 4096),
    ...(io === undefined ? {} : { io }),
  })
  return new Store(machine)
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

  /** @param {import('highwater/log').StateMachine<Map<string, string>, readonly Change[]>} machine */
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

  /** What opening found: see `recovery` of the log. */
  get recovery() {
    return this.#machine.log.recovery
  }

  close() {
    return this.#machine.close()
  }
}

/** Checks a clear-text password against SCRAM credentials, for HTTP Basic authentication. */
import type { Io } from '../../io/index.ts'
import type { ScramCredential } from '../../metadata/index.ts'
import { isSameSecret, loginOf } from './mechanism.ts'
import type { Login } from './mechanism.ts'
import { saltPassword, SCRAM_MECHANISMS, scramKeys, sign } from './scram-keys.ts'
import type { ScramMechanism } from './scram-keys.ts'
import type { ScramUsers } from './scram-users.ts'

/** The length of the queue of checks. One address gets at most half of what the others leave. */
const WAITING_MAX = 64

export class ScramPasswords {
  readonly #io: Pick<Io, 'pbkdf2'>
  readonly #cacheKey: Buffer
  /** Keyed hashes of correct passwords. A changed credential is a new object, so it has no entry. */
  readonly #cache = new WeakMap<ScramCredential, Buffer>()
  /** Checks run one at a time, because disk flushes need the same thread pool. */
  #last: Promise<unknown> = Promise.resolve()
  #waitingCount = 0
  readonly #waitingByHost = new Map<string, number>()

  constructor(io: Pick<Io, 'entropy' | 'pbkdf2'>) {
    this.#io = io
    this.#cacheKey = io.entropy.randomBytes(32)
  }

  /** Null: the password is wrong. `busy`: it was not checked, because `host` has used up its share. */
  async check(
    users: ScramUsers,
    user: string,
    password: string,
    host: string,
  ): Promise<Login | 'busy' | null> {
    const cached = SCRAM_MECHANISMS.find((mechanism) => {
      const known = this.#cache.get(users.credential(mechanism, user)) ?? ''
      return isSameSecret(known, this.#hash(mechanism, password))
    })
    if (cached !== undefined) return loginOf(user, cached.name)
    if ((this.#waitingByHost.get(host) ?? 0) >= WAITING_MAX - this.#waitingCount) return 'busy'
    this.#countWaiting(host, 1)
    const checked = this.#last.then(() => this.#derive(users, user, password))
    this.#last = Promise.allSettled([checked]).then(() => this.#countWaiting(host, -1))
    return checked
  }

  #countWaiting(host: string, change: number): void {
    this.#waitingCount += change
    const count = (this.#waitingByHost.get(host) ?? 0) + change
    if (count === 0) this.#waitingByHost.delete(host)
    else this.#waitingByHost.set(host, count)
  }

  async #derive(users: ScramUsers, user: string, password: string): Promise<Login | null> {
    for (const mechanism of SCRAM_MECHANISMS) {
      const credential = users.credential(mechanism, user)
      const salted = await saltPassword(this.#io, mechanism, password, credential)
      if (!isSameSecret(scramKeys(mechanism, salted).storedKey, credential.storedKey)) continue
      this.#cache.set(credential, this.#hash(mechanism, password))
      return loginOf(user, mechanism.name)
    }
    return null
  }

  #hash(mechanism: ScramMechanism, password: string): Buffer {
    return sign(mechanism, this.#cacheKey, password)
  }
}

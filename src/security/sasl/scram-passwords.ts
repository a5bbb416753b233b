/** Checks a clear-text password against SCRAM credentials, for HTTP Basic authentication. */
import type { Io } from '../../io/index.ts'
import type { ScramCredential } from '../../metadata/index.ts'
import { isSameSecret, loginOf } from './mechanism.ts'
import type { Login } from './mechanism.ts'
import { saltPassword, SCRAM_MECHANISMS, scramKeys, sign } from './scram-keys.ts'
import type { ScramMechanism } from './scram-keys.ts'
import type { ScramUsers } from './scram-users.ts'

/** While this many checks wait, a password that is not cached is refused. */
const WAITING_MAX = 64

export class ScramPasswords {
  readonly #io: Pick<Io, 'pbkdf2'>
  readonly #cacheKey: Buffer
  /** Keyed hashes of correct passwords. A changed credential is a new object, so it has no entry. */
  readonly #cache = new WeakMap<ScramCredential, Buffer>()
  /** Checks run one at a time, because disk flushes need the same thread pool. */
  #last: Promise<unknown> = Promise.resolve()
  #waitingCount = 0

  constructor(io: Pick<Io, 'entropy' | 'pbkdf2'>) {
    this.#io = io
    this.#cacheKey = io.entropy.randomBytes(32)
  }

  async check(users: ScramUsers, user: string, password: string): Promise<Login | null> {
    const cached = SCRAM_MECHANISMS.find((mechanism) => {
      const known = this.#cache.get(users.credential(mechanism, user)) ?? ''
      return isSameSecret(known, this.#hash(mechanism, password))
    })
    if (cached !== undefined) return loginOf(user, cached.name)
    if (this.#waitingCount >= WAITING_MAX) return null
    this.#waitingCount += 1
    const checked = this.#last.then(() => this.#derive(users, user, password))
    this.#last = Promise.allSettled([checked]).then(() => (this.#waitingCount -= 1))
    return checked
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

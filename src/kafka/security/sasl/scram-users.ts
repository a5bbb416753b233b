/**
 * Looks up SCRAM credentials without revealing which users exist. SCRAM sends a user's salt and
 * iteration count before the client has proven anything. So an unknown user gets a decoy that looks
 * like the credentials of real users, and is the same on every node and after a restart.
 */
import { createHash, pbkdf2Sync } from 'node:crypto'
import type { Io } from '#foundation/io'
import type { ScramCredential, ScramImage } from '#kafka/metadata'
import { isSameSecret, loginOf, NO_BYTES } from './mechanism.ts'
import type { Login } from './mechanism.ts'
import {
  saltPassword,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  SCRAM_SALT_BYTES,
  scramCredential,
  scramKeys,
  sign,
} from './scram-keys.ts'
import type { ScramMechanism } from './scram-keys.ts'

/** What a stranger can see of a credential, apart from the salt's value. */
interface Appearance {
  readonly iterations: number
  readonly saltBytes: number
  /** The salts of Apache Kafka's tools consist of digits and lower-case letters. */
  readonly isBase36: boolean
}

const USUAL: Appearance = {
  iterations: SCRAM_ITERATIONS_MIN,
  saltBytes: SCRAM_SALT_BYTES,
  isBase36: false,
}

export class ScramUsers {
  readonly image: ScramImage
  readonly #clusterId: string
  readonly #passwords: ReadonlyMap<string, string>
  /** The credentials made from {@link #passwords}, by mechanism and user. */
  readonly #derived = new Map<string, ScramCredential>()
  readonly #appearances = new Map<ScramMechanism, readonly Appearance[]>()

  /**
   * @param clusterId keys the decoys: all nodes know it, and a SASL listener tells it only after a
   *   login. A key derived from a credential would let strangers guess that password offline.
   * @param passwords of users in the node's configuration. A stored credential replaces the password.
   */
  constructor(
    image: ScramImage,
    clusterId: string,
    passwords: ReadonlyMap<string, string> = new Map(),
  ) {
    this.image = image
    this.#clusterId = clusterId
    const isStored = (user: string): boolean =>
      SCRAM_MECHANISMS.some(({ type }) => image.credential(type, user) !== undefined)
    this.#passwords = new Map([...passwords].filter(([user]) => !isStored(user)))
  }

  has(mechanism: ScramMechanism, user: string): boolean {
    return this.image.credential(mechanism.type, user) !== undefined || this.#passwords.has(user)
  }

  /** The user's credential, or a decoy that no password matches. */
  credential(mechanism: ScramMechanism, user: string): ScramCredential {
    // Always build the decoy, so that both cases take the same time.
    const decoy = this.#decoy(mechanism, user)
    return (
      this.image.credential(mechanism.type, user) ?? this.#configured(mechanism, decoy) ?? decoy
    )
  }

  /** Takes the decoy's salt, which is the same on every node. It takes milliseconds, once for each user. */
  #configured(mechanism: ScramMechanism, decoy: ScramCredential): ScramCredential | undefined {
    const { name, salt, iterations } = decoy
    const password = this.#passwords.get(name)
    const key = `${mechanism.name} ${name}`
    if (password !== undefined && !this.#derived.has(key)) {
      const salted = pbkdf2Sync(password, salt, iterations, mechanism.keyBytes, mechanism.digest)
      this.#derived.set(key, scramCredential(mechanism, decoy, salted))
    }
    return this.#derived.get(key)
  }

  #decoy(mechanism: ScramMechanism, name: string): ScramCredential {
    const derive = (purpose: string, outputLength: number): Buffer =>
      createHash('shake256', { outputLength })
        .update([this.#clusterId, purpose, mechanism.name, name].join('\0'))
        .digest()
    const known = this.#appearancesOf(mechanism)
    const { iterations, saltBytes, isBase36 } =
      known[derive('appearance', 4).readUInt32BE() % known.length] ?? USUAL
    const bytes = derive('salt', saltBytes)
    const salt = isBase36
      ? Buffer.from([...bytes].map((byte) => (byte % 36).toString(36)).join(''))
      : bytes
    return {
      name,
      mechanism: mechanism.type,
      salt,
      iterations,
      storedKey: NO_BYTES,
      serverKey: NO_BYTES,
    }
  }

  /** The distinct appearances, in an order that is the same on every node. */
  #appearancesOf(mechanism: ScramMechanism): readonly Appearance[] {
    const cached = this.#appearances.get(mechanism)
    if (cached !== undefined) return cached
    const distinct = new Map<string, Appearance>()
    for (const { mechanism: type, salt, iterations } of this.image) {
      if (type !== mechanism.type) continue
      const isBase36 = /^[0-9a-z]+$/.test(salt.toString('latin1'))
      const appearance = { iterations, saltBytes: salt.length, isBase36 }
      distinct.set(JSON.stringify(appearance), appearance)
    }
    const sorted = [...distinct].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, it]) => it)
    this.#appearances.set(mechanism, sorted)
    return sorted
  }
}

/** The length of the queue of checks. One address gets at most half of what the others leave. */
const WAITING_MAX = 64

/** Checks a clear-text password against SCRAM credentials, for HTTP Basic authentication. */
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

/**
 * Looks up SCRAM credentials without revealing which users exist. SCRAM sends a user's salt and
 * iteration count before the client has proven anything. So an unknown user gets a decoy that looks
 * like the credentials of real users, and is the same on every node and after a restart.
 */
import { createHash } from 'node:crypto'
import type { ScramCredential, ScramImage } from '../../metadata/index.ts'
import { NO_BYTES } from './mechanism.ts'
import { SCRAM_ITERATIONS_MIN, SCRAM_SALT_BYTES } from './scram-keys.ts'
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
  readonly #appearances = new Map<ScramMechanism, readonly Appearance[]>()

  /**
   * @param clusterId keys the decoys: all nodes know it, and a SASL listener tells it only after a
   *   login. A key derived from a credential would let strangers guess that password offline.
   */
  constructor(image: ScramImage, clusterId: string) {
    this.image = image
    this.#clusterId = clusterId
  }

  has(mechanism: ScramMechanism, user: string): boolean {
    return this.image.credential(mechanism.type, user) !== undefined
  }

  /** The user's credential, or a decoy that no password matches. */
  credential(mechanism: ScramMechanism, user: string): ScramCredential {
    // Always build the decoy, so that both cases take the same time.
    const decoy = this.#decoy(mechanism, user)
    return this.image.credential(mechanism.type, user) ?? decoy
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

/** Finds the quota that applies to a client (ClientQuotaManager in Apache Kafka). */
import type { ClientQuotasImage } from '#kafka/metadata'
import { canonicalAddress } from '../ip-address.ts'
import { IP_QUOTA } from './entities.ts'
import type { ClientQuotaKey } from './entities.ts'

/** Who shares one quota. If a part is undefined, all its values share it. */
export interface Owner {
  readonly user?: string | undefined
  readonly clientId?: string | undefined
  readonly ip?: string | undefined
}

export interface Rule extends Owner {
  readonly limit: number
}

/** A name, null for the default, or undefined if the entity has no such part. */
type Name = string | null | undefined

/** The quotas of one metadata image, indexed for the lookups of every request. */
export class QuotaRules {
  readonly image: ClientQuotasImage
  readonly #byUserAndClient = new Map<Name, Map<Name, ReadonlyMap<string, number>>>()
  readonly #byAddress = new Map<Name, number | undefined>()

  constructor(image: ClientQuotasImage) {
    this.image = image
    for (const { entity, values } of image) {
      const [user, clientId, ip] = ['user', 'client-id', 'ip'].map(
        (type) => entity.find(({ entityType }) => entityType === type)?.entityName,
      )
      if (ip !== undefined) {
        this.#byAddress.set(ip === null ? null : (canonicalAddress(ip) ?? ip), values.get(IP_QUOTA))
      } else {
        const byClient = this.#byUserAndClient.get(user) ?? new Map()
        this.#byUserAndClient.set(user, byClient.set(clientId, values))
      }
    }
  }

  /** The most specific entity that has the key wins, and the user counts more than the client id. */
  ofClient(key: ClientQuotaKey, user: string, clientId: string): Rule | null {
    for (const userName of [user, null, undefined]) {
      const byClient = this.#byUserAndClient.get(userName)
      if (byClient === undefined) continue
      for (const clientName of [clientId, null, undefined]) {
        const limit = byClient.get(clientName)?.get(key)
        if (limit === undefined) continue
        return {
          limit,
          user: userName === undefined ? undefined : user,
          clientId: clientName === undefined ? undefined : clientId,
        }
      }
    }
    return null
  }

  ofAddress(ip: string): Rule | null {
    if (this.#byAddress.size === 0) return null
    const limit = this.#byAddress.get(canonicalAddress(ip) ?? ip) ?? this.#byAddress.get(null)
    return limit === undefined ? null : { limit, ip }
  }
}

import { configResourceTypes, mayBeSecret } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'

export const HIDDEN = '[hidden]'

/** A metadata record's value without its secrets. People paste dumps into bug reports. */
export function withoutSecrets({ type, value }: MetadataRecord): unknown {
  if (type === 'userScramCredential')
    return { ...value, salt: HIDDEN, storedKey: HIDDEN, serverKey: HIDDEN }
  if (type !== 'config' || value.resourceType !== configResourceTypes.BROKER) return value
  return value.value !== null && mayBeSecret(value.name) ? { ...value, value: HIDDEN } : value
}

export { ANONYMOUS, anonymousSession } from './session.ts'
export type { Proof, Session } from './session.ts'
export { addressBytes, addressText, canonicalAddress } from './ip-address.ts'

export { ANONYMOUS, anonymousSession } from './session.ts'
export type { Proof, Session } from './session.ts'

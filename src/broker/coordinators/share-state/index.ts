export { ACKNOWLEDGED, ARCHIVED } from './batches.ts'
export { shareCoordinator } from './machine.ts'
export { shareStateRequests } from './requests.ts'
export type {
  ShareStateRpcs,
  StateAnswer,
  StateCall,
  StateRequest,
  StateResult,
} from './requests.ts'
export { shareStateConfig, ShareStates } from './state.ts'
export type { ShareCoordinator, ShareStateOptions, Stored as StoredShareState } from './state.ts'

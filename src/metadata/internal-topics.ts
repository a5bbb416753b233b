/** Where the group coordinator stores groups and their offsets. */
export const OFFSETS_TOPIC = '__consumer_offsets'
/** Where the transaction coordinator stores the state of each transactional id. */
export const TRANSACTIONS_TOPIC = '__transaction_state'

export const COORDINATOR_TOPICS: readonly string[] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC]

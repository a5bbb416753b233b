/**
 * Whether this is the group `STORE:outbox:NAME`, in which a store's outbox to a topic keeps its mark. It
 * reads nothing, and stays at offset 0 of the store's topic. So its lag means nothing.
 */
export function isOutboxGroup({ group }: { readonly group: string }): boolean {
  return /^[\w.-]+:outbox:[\w.-]+$/.test(group)
}

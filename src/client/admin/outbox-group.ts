/**
 * Whether this is a group named `STORE:outbox:NAME`. A store's outbox that publishes to a topic
 * commits the id of its last batch (its mark) in that group. The group consumes nothing and stays
 * at offset 0 of the store's topic, so the group's lag has no meaning.
 */
export function isOutboxGroup({ group }: { readonly group: string }): boolean {
  return /^[\w.-]+:outbox:[\w.-]+$/.test(group)
}

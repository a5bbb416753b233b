import type { GroupStep } from '../kind.ts'

/** What `group.consumer.migration.policy` lets a group do while it has members. */
export function migrationPolicy({ config }: GroupStep) {
  const policy = config.settings().get('group.consumer.migration.policy').toLowerCase()
  return {
    mayUpgrade: policy === 'bidirectional' || policy === 'upgrade',
    mayDowngrade: policy === 'bidirectional' || policy === 'downgrade',
    mayMix: policy !== 'disabled',
  }
}

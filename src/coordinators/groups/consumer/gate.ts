import { GROUP_VERSION } from '../../../metadata/index.ts'
import type { GroupConfig } from '../config.ts'

/** Returns null if consumer groups are served, otherwise the reason and the way out. */
export function whyNotServed(config: GroupConfig): string | null {
  const protocols = config.settings().get('group.coordinator.rebalance.protocols')
  if (!protocols.some((name) => name.toLowerCase() === 'consumer')) {
    return 'Cannot serve group.protocol=consumer: group.coordinator.rebalance.protocols of this broker does not list "consumer"'
  }
  if (config.featureLevel(GROUP_VERSION) >= 1) return null
  return `Cannot serve group.protocol=consumer: the cluster has ${GROUP_VERSION} 0. Run "highwater feature upgrade ${GROUP_VERSION}=1", or use group.protocol=classic`
}

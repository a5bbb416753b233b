import { int } from '../definition.ts'

const window = (doc: string) => int(1, { min: 1, importance: 'LOW', doc })
const windowCount = (doc: string) => int(11, { min: 1, importance: 'LOW', doc })

/** How large a burst may be. The quotas themselves are set per client entity. */
export const quotaConfigs = {
  'quota.window.num': windowCount(
    'A client can save up its quota for one window less than this, and for at least one, and then use it at once.',
  ),
  'quota.window.size.seconds': window('Length of a window of quota.window.num.'),
  'controller.quota.window.num': windowCount(
    'The same as quota.window.num, for the quota on creating and deleting partitions.',
  ),
  'controller.quota.window.size.seconds': window(
    'Length of a window of controller.quota.window.num.',
  ),
  'replication.quota.window.num': windowCount(
    'Number of windows over which throttled replication is measured.',
  ),
  'replication.quota.window.size.seconds': window(
    'Length of a window of replication.quota.window.num.',
  ),
  'alter.log.dirs.replication.quota.window.num': windowCount(
    'Number of windows over which copying between log directories is measured.',
  ),
  'alter.log.dirs.replication.quota.window.size.seconds': window(
    'Length of a window of alter.log.dirs.replication.quota.window.num.',
  ),
}

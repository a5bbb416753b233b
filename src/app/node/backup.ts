/**
 * Checks a broker's backup settings, and starts its continuous backup service. The module `backup`
 * is loaded only if `backup.url` is set.
 */
import { fileURLToPath } from 'node:url'
import { ObjectStoreError } from '#foundation/io'
import type { Io } from '#foundation/io'
import { archiverHandlers } from '#broker/server'
import type { Broker } from '#broker/server'
import { backupSettingsOf } from './config/backup-settings.ts'
import { liesIn } from './config/node-config.ts'
import type { NodeConfig } from './config/node-config.ts'
import { ConfigError } from './config/server-properties.ts'
import type { NodeCore } from './node-core.ts'
import { openPrivatePort } from './private-port.ts'
import { storeSetting } from './store-setting.ts'

/** Refuses settings with which no store can be opened. It sends no request. Throws ConfigError. */
export async function checkBackup({ openObjectStore }: Io, config: NodeConfig): Promise<void> {
  const backup = config.isBroker ? backupSettingsOf(config.settings) : null
  if (backup === null) return
  const refuse = (reason: string) => new ConfigError(`Cannot use backup.url: ${reason}`)
  if (openObjectStore === undefined) throw refuse('this node can reach no store')
  try {
    ;(await openObjectStore(backup.store)).close()
  } catch (error) {
    throw error instanceof ObjectStoreError ? refuse(error.message) : error
  }
  if (!backup.store.url.startsWith('file:')) return
  const folder = fileURLToPath(backup.store.url)
  const outer = config.logDirs.find((dir) => liesIn(`${folder}/archive`, dir))
  if (outer === undefined) return
  throw refuse(`${folder} lies in the log directory ${outer}, and would be lost with it`)
}

/** Starts the service, which stops before the broker hands over its partitions. */
export async function startBackup(core: NodeCore, broker: Broker): Promise<void> {
  const { io, config, identity, metadata, security, membership, teardown } = core
  const backup = backupSettingsOf(config.settings)
  if (backup === null) return
  const { startBackupService } = await import('#operations/backup/service')
  const own = await openPrivatePort(core, broker, archiverHandlers)
  const service = await startBackupService({
    ...identity,
    ...backup,
    logDirs: config.logDirs,
    io,
    metadata,
    interBrokerName: config.listeners.interBrokerName,
    async access(brokerId) {
      if (brokerId === identity.nodeId) return { tls: null, sasl: null, own }
      const { tls, sasl } = security.toBrokers
      return { tls, sasl: sasl?.settings ?? null }
    },
    storeSetting: (...change) => storeSetting(broker.controller, ...change),
  })
  membership.backup = service
  teardown.push(() => service.stop())
}

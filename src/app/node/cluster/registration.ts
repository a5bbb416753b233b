/** Builds this broker's BrokerRegistration request. */
import type { Uuid } from '#foundation/base'
import { backupFeatureNames, securityProtocolIds, supportedFeatures } from '#kafka/metadata'
import type { BrokerRegistrationRequest } from '#kafka/protocol'
import type { LogManager } from '#storage/log'
import type { RequestOf } from '#broker/controller'
import type { NodeConfig } from '../config/node-config.ts'

export interface Registration {
  readonly nodeId: number
  readonly clusterId: string
  readonly incarnationId: Uuid
  readonly config: NodeConfig
  /** Bound ports by listener name. */
  readonly ports: ReadonlyMap<string, number>
  readonly logs: LogManager
}

export function registrationRequest(
  registration: Registration,
): RequestOf<typeof BrokerRegistrationRequest> {
  const { nodeId, clusterId, incarnationId, config, logs } = registration
  const directories = logs.dirs.flatMap(({ directoryId, failure, holdsPartitions }) =>
    directoryId === null || failure !== null || !holdsPartitions ? [] : [directoryId],
  )
  return {
    brokerId: nodeId,
    clusterId,
    incarnationId,
    listeners: advertisedListeners(registration),
    features: [...featureRanges(), ...backupFeatures(config)],
    rack: config.settings.get('broker.rack'),
    isMigratingZkBroker: false,
    logDirs: directories.sort(),
    previousBrokerEpoch: logs.previousBrokerEpoch ?? -1,
  }
}

/** The advertised listeners, with port 0 replaced by the bound port. */
function advertisedListeners({ config, ports }: Registration) {
  return config.listeners.advertised.map(({ name, host, port, securityProtocol }) => ({
    name,
    host,
    port: port === 0 ? (ports.get(name) ?? 0) : port,
    securityProtocol: securityProtocolIds[securityProtocol],
  }))
}

/** A controller accepts a feature that it does not know if the range includes level 0. */
function backupFeatures({ settings }: NodeConfig) {
  if (settings.get('backup.url') === '') return []
  const names = backupFeatureNames(settings.get('backup.retention.ms'))
  return names.map((name) => ({ name, minSupportedVersion: 0, maxSupportedVersion: 1 }))
}

/** The feature ranges of a broker's or controller's registration. */
export function featureRanges() {
  return Array.from(supportedFeatures, ([name, { min, max }]) => ({
    name,
    minSupportedVersion: min,
    maxSupportedVersion: max,
  }))
}

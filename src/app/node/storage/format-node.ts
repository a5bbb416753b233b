/**
 * Reads from a node's configuration the settings that formatting its directories needs. The other
 * settings are checked when the node starts.
 */
import { checkBrokerConfigs, planListeners } from '#kafka/metadata'
import type { BrokerSettings } from '#kafka/metadata'
import type { FormatNode } from '#broker/quorum'
import { showAddress } from '../config/host-port.ts'
import { controllerOf, readMembers } from '../config/join.ts'
import { controllerEndpoints, directoriesOf, isAlone } from '../config/node-config.ts'
import { allProperties, ConfigError, variablesOf } from '../config/server-properties.ts'
import type { PropertySource } from '../config/server-properties.ts'
import { CONTROLLER_ALONE, NODE_ID_ALONE } from './identity.ts'

/**
 * Without a file, roles or voters, the node is the one that `highwater start` would make: the only
 * voter of its own cluster.
 *
 * @throws ConfigError
 */
export function readFormatNode(
  sources: readonly PropertySource[],
): FormatNode & { readonly standsAlone: boolean } {
  const hasFile = sources.some(({ origin }) => origin === 'file')
  return nodeOf(readSettings(sources), isAlone(allProperties(sources)) && !hasFile)
}

/**
 * The node that `highwater start` would make of these sources, with or without a file.
 *
 * @throws ConfigError
 */
export function readRestoreNode(sources: readonly PropertySource[]): FormatNode & {
  readonly standsAlone: boolean
  readonly settings: BrokerSettings
  readonly members: ReadonlyArray<{ readonly id: number; readonly controller: string }>
} {
  const settings = readSettings(sources)
  const properties = allProperties(sources)
  const members = readMembers(properties).map((member) => ({
    id: member.id,
    controller: showAddress(controllerOf(member)),
  }))
  return { ...nodeOf(settings, isAlone(properties)), settings, members }
}

/** Checks each key, but not whether a node could start with them. @throws ConfigError */
export function readSettings(sources: readonly PropertySource[]): BrokerSettings {
  const { settings, errors } = checkBrokerConfigs(allProperties(sources), variablesOf(sources))
  if (errors.length > 0) throw new ConfigError(errors.map(({ message }) => message).join('\n'))
  return settings
}

function nodeOf(
  settings: BrokerSettings,
  standsAlone: boolean,
): FormatNode & { readonly standsAlone: boolean } {
  if (!standsAlone) return { ...formatNodeOf(settings), standsAlone }
  const node = formatNodeOf(settings, NODE_ID_ALONE)
  return { ...node, isController: true, controllerEndpoint: CONTROLLER_ALONE, standsAlone }
}

/** @throws ConfigError when the node has no id */
export function formatNodeOf(settings: BrokerSettings, defaultId?: number): FormatNode {
  const configuredId = settings.get('node.id') ?? settings.get('broker.id')
  const nodeId = configuredId < 0 ? defaultId : configuredId
  if (nodeId === undefined) {
    throw new ConfigError('Cannot format without node.id: set it to a number of at least 0')
  }
  const { plan } = planListeners(settings)
  const { logDirs, metadataLogDir } = directoriesOf(settings)
  return {
    nodeId,
    isController: settings.get('process.roles')?.includes('controller') ?? false,
    hasStaticVoters: settings.get('controller.quorum.voters').length > 0,
    controllerEndpoint: controllerEndpoints(plan, 'localhost')[0] ?? null,
    listenerName: plan.controllerNames[0] ?? 'CONTROLLER',
    dirs: logDirs,
    metadataLogDir,
  }
}

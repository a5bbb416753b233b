/** The options of `highwater quota` that select the entity whose quotas are listed or changed. */
import { Option } from 'commander'
import type { Command } from 'commander'
import type { ClientQuotaEntity } from '#kafka/metadata'
import { quotaEntity } from '#client/quotas'
import { withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

export interface EntityOptions extends CommonOptions {
  readonly user?: string
  readonly defaultUser?: true
  readonly clientId?: string
  readonly defaultClientId?: true
  readonly ip?: string
  readonly defaultIp?: true
}

/** Adds the entity's options and the common ones. */
export function withEntity(command: Command): Command {
  const ofClients = ['user', 'defaultUser', 'clientId', 'defaultClientId']
  const options = [
    new Option(
      '--user <name>',
      'a user, without User: in front; ANONYMOUS for clients without a login',
    ),
    new Option('--default-user', 'each user without a quota of its own').conflicts('user'),
    new Option('--client-id <id>', "a client's client.id"),
    new Option('--default-client-id', 'each client id without a quota of its own').conflicts(
      'clientId',
    ),
    new Option('--ip <address>', 'an IP address').conflicts(ofClients),
    new Option('--default-ip', 'each address without a quota of its own').conflicts([
      'ip',
      ...ofClients,
    ]),
  ]
  for (const option of options) command.addOption(option)
  return withCommon(command)
}

export function entityOf(options: EntityOptions): ClientQuotaEntity {
  return quotaEntity({
    user: options.defaultUser ? null : options.user,
    'client-id': options.defaultClientId ? null : options.clientId,
    ip: options.defaultIp ? null : options.ip,
  })
}

/** For `--format json`: names by type, with null for the default. */
export function entityJson(entity: ClientQuotaEntity): Record<string, string | null> {
  return Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName]))
}

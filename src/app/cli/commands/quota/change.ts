/** `quota set` and `quota delete`: set or remove the quotas of a user, client id or IP address. */
import type { Command } from 'commander'
import type { ClientQuotaEntity } from '#kafka/metadata'
import { CLIENT_QUOTAS, IP_QUOTA } from '#kafka/security/quotas'
import type { ClusterClient } from '#client'
import {
  alterQuotas,
  checkQuotaKey,
  entityText,
  listQuotas,
  quotaText,
  quotaValue,
} from '#client/quotas'
import { examples, note, parsePairs, printJson, printText, runCommand } from '../../command-kit.ts'
import { askFirst, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { entityJson, entityOf, withEntity } from './entity.ts'
import type { EntityOptions } from './entity.ts'

type ChangeOptions = EntityOptions & ConfirmOptions

export function register(quota: Command): void {
  withEntity(quota.command('set').description('Set quotas of an entity'))
    .argument('<key=value...>', `${CLIENT_QUOTAS.join(', ')}; for an address ${IP_QUOTA}`)
    .option('--dry-run', 'only check whether it could be done')
    .addHelpText(
      'after',
      examples(
        'highwater quota set --user alice producer_byte_rate=10MB consumer_byte_rate=20MB',
        'highwater quota set --default-user request_percentage=25',
        'highwater quota set --ip 192.0.2.7 connection_creation_rate=10',
      ),
    )
    .action((pairs: string[], options: ChangeOptions) =>
      runCommand(options, (client) => set(client, pairs, options)),
    )
  withConfirmation(withEntity(quota.command('delete').description('Remove quotas of an entity')))
    .argument('[key...]', 'default: all quotas of the entity')
    .addHelpText('after', examples('highwater quota delete --user alice producer_byte_rate'))
    .action((keys: string[], options: ChangeOptions) =>
      runCommand(options, (client) => remove(client, keys, options)),
    )
}

async function set(client: ClusterClient, pairs: string[], options: ChangeOptions): Promise<void> {
  const changes = parsePairs(pairs).map(([key, text]) => ({ key, value: quotaValue(key, text) }))
  if (options.user?.startsWith('User:')) {
    note(`quotas name a user without 'User:', so this one applies to User:${options.user}`)
  }
  const what = changes.map(({ key, value }) => `${key}=${value}`).join(', ')
  await change(client, changes, `${options.dryRun ? 'Would set' : 'Set'} ${what}`, options)
}

async function remove(
  client: ClusterClient,
  keys: string[],
  options: ChangeOptions,
): Promise<void> {
  for (const key of keys) checkQuotaKey(key)
  const removed = (await listQuotas(client, requiredEntity(options), true)).filter(
    ({ key }) => keys.length === 0 || keys.includes(key),
  )
  await askFirst(options, () => ({
    question: 'Remove these quotas?',
    lines: removed.map((it) => `Would remove ${quotaText(it)}`),
  }))
  const changes = removed.map(({ key }) => ({ key, value: null }))
  const what = changes.map(({ key }) => key).join(', ') || 'nothing'
  await change(client, changes, `${options.dryRun ? 'Would remove' : 'Removed'} ${what}`, options)
}

async function change(
  client: ClusterClient,
  changes: Parameters<typeof alterQuotas>[2],
  summary: string,
  options: ChangeOptions,
): Promise<void> {
  const entity = requiredEntity(options)
  const dryRun = options.dryRun === true
  await alterQuotas(client, entity, changes, dryRun)
  if (options.format === 'json') printJson({ entity: entityJson(entity), changes, dryRun })
  else printText(`${summary} for ${entityText(entity)}`)
}

function requiredEntity(options: EntityOptions): ClientQuotaEntity {
  const entity = entityOf(options)
  if (entity.length > 0) return entity
  throw new UsageError(
    'Say whose quotas to change: --user, --client-id, --ip, or one of their --default- forms',
  )
}

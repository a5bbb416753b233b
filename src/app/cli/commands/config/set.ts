import type { Command } from 'commander'
import { configTarget } from '#client/admin'
import type { ConfigKind } from '#client/admin'
import { alterAndPrint } from '../../alter-command.ts'
import { examples, parsePairs, tellingFailure, useClient, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { kindArgument } from './kind-argument.ts'
import { readSettingsFile } from './settings-file.ts'

interface SetOptions extends CommonOptions, ConfirmOptions, ForceOptions {
  readonly file?: string
}

export function register(config: Command): void {
  const command = withCommon(
    config
      .command('set')
      .description('Set configuration values of a topic, a group or a broker')
      .addArgument(kindArgument())
      .argument('<name>', "a topic; a group; a broker's id, or default for all brokers")
      .argument('[key=value...]', 'these win over those of --file'),
  )
  withForce(withConfirmation(command))
    .option('--file <file>', 'a properties file with the values, for secrets; - for stdin')
    .addHelpText(
      'after',
      examples(
        'highwater config set topic orders retention.ms=1d cleanup.policy=compact,delete',
        'highwater config set group workers share.delivery.count.limit=3',
        'highwater config set broker default log.retention.ms=1h30m log.retention.bytes=10GiB',
        'highwater config set broker 1 --file users.properties',
        'highwater config set broker-logger 1 root=warn quorum=debug',
      ),
    )
    .action((kind: ConfigKind, name: string, pairs: string[], options: SetOptions) =>
      tellingFailure(options, () => set(kind, name, pairs, options)),
    )
}

async function set(
  kind: ConfigKind,
  name: string,
  pairs: string[],
  options: SetOptions,
): Promise<void> {
  const { file } = options
  const given = parsePairs(pairs)
  const fromFile = file === undefined ? new Map<string, string>() : await readSettingsFile(file)
  for (const [key] of given) fromFile.delete(key)
  const changes = [...fromFile, ...given].map(([name, value]) => ({
    name,
    // The protocol has levels only in capitals.
    value: kind === 'broker-logger' ? value.toUpperCase() : value,
  }))
  if (changes.length === 0)
    throw new UsageError('Cannot set nothing: wanted key=value, or --file with some settings')
  const target = configTarget(kind, name)
  await useClient(options, (client) => alterAndPrint(client, target, changes, options))
}

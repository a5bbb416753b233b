/**
 * Applies a configuration change for `config set`, `config delete` and `topic alter`: validates it,
 * asks for confirmation if it would lose data, sends it, and prints the result.
 */
import { mayBeSecret } from '#kafka/metadata'
import type { ClusterClient } from '#client'
import { alterConfigs, configLosses, targetText } from '#client/admin'
import type { ConfigChange, ConfigTarget } from '#client/admin'
import { note, printJson, printText } from './command-kit.ts'
import { checkAndAsk } from './confirm.ts'
import type { ConfirmOptions } from './confirm.ts'
import { UsageError } from './failure.ts'
import { guardOwners } from './owner-guard.ts'
import type { ForceOptions } from './owner-guard.ts'
import { valueToSend } from './setting-values.ts'

/** Changes the configuration and prints the result. Values may have units. */
export async function alterAndPrint(
  client: ClusterClient,
  target: ConfigTarget,
  written: readonly ConfigChange[],
  options: ConfirmOptions & ForceOptions,
): Promise<void> {
  const { format, force, dryRun = false } = options
  if (written.length === 0)
    throw new UsageError(`Cannot configure ${targetText(target)}: nothing to change`)
  const changes = written.map(({ name, value }) => ({
    name,
    value: value && valueToSend(name, value, `configure ${targetText(target)}`),
  }))
  const { kind, name } = target
  if (kind === 'topic' || kind === 'group') {
    const part = kind === 'topic' ? { topic: name } : { group: name }
    await guardOwners(client, options, [{ action: 'configure', ...part, changes }])
  }
  const losses = await checkAndAsk(
    options,
    () => alterConfigs(client, target, changes, true, { force }),
    async () => ({
      question: `Configure ${targetText(target)}?`,
      lines: await configLosses(client, target, changes),
    }),
  )
  const warning = await alterConfigs(client, target, changes, dryRun, { force })
  if (format === 'json') {
    const shown = kind === 'broker' ? changes.map(withoutSecret) : changes
    return printJson({
      kind,
      name,
      executed: !dryRun,
      changes: shown,
      ...(warning && { warning }),
      ...losses,
    })
  }
  const what = `${changes.map(({ name }) => name).join(', ')} of ${targetText(target)}`
  if (warning === null) return printText(dryRun ? `${what} could be changed` : `Changed ${what}`)
  printText(dryRun ? `${what} would be accepted` : `Accepted ${what}`)
  note(warning)
}

/** Hides a broker's secret in the way of `config describe`. */
function withoutSecret(change: ConfigChange): object {
  const isSecret = change.value !== null && mayBeSecret(change.name)
  return isSecret ? { ...change, value: null, isSensitive: true } : change
}

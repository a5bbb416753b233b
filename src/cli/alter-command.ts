/** What `config set`, `config delete` and `topic alter` have in common. */
import { alterConfigs, targetText } from '../client/admin/index.ts'
import type { ConfigChange, ConfigTarget } from '../client/admin/index.ts'
import type { ClusterClient } from '../client/index.ts'
import { mayBeSecret } from '../metadata/index.ts'
import { note, printJson, printText } from './command-kit.ts'
import type { Format } from './command-kit.ts'
import { UsageError } from './failure.ts'

/** Changes the configuration and prints the result. */
export async function alterAndPrint(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
  { format, dryRun = false }: { readonly format: Format; readonly dryRun?: boolean },
): Promise<void> {
  if (changes.length === 0)
    throw new UsageError(`Cannot configure ${targetText(target)}: nothing to change`)
  const warning = await alterConfigs(client, target, changes, dryRun)
  const { kind, name } = target
  if (format === 'json') {
    const shown = kind === 'broker' ? changes.map(withoutSecret) : changes
    return printJson({ kind, name, executed: !dryRun, changes: shown, ...(warning && { warning }) })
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

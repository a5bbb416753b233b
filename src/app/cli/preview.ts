/**
 * Makes the checks of a real run during a preview, as far as that is possible without changing the
 * cluster. The preview prints its plan even if a check fails, so that a user with few permissions
 * can prepare a step for another user.
 */
import { KafkaError, MissingPermissionError, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { checkClusterPermissions, checkGroupPermission, checkTopicPermissions } from '#client/admin'
import { note, noteMissing } from './command-kit.ts'
import { oneLine } from './output.ts'

/** What the execution needs. */
interface Permissions {
  readonly cluster?: Parameters<typeof checkClusterPermissions>[2]
  readonly topics?: readonly [
    names: readonly string[],
    ...permissions: Parameters<typeof checkTopicPermissions>[3],
  ]
  readonly group?: readonly [name: string, permission: Parameters<typeof checkGroupPermission>[3]]
}

/** Says why the cluster would refuse the execution, and makes the command fail after its plan. */
export function noteRefusal(errorCode: number, action: string, detail?: string): void {
  noteMissing(new KafkaError(errorCode, action, detail))
}

/**
 * Without `--execute` and `--dry-run`, a missing permission fails nothing: scripts look offsets up
 * that way.
 */
export function onMissingPermission(options: { execute?: boolean; dryRun?: boolean }) {
  if (options.execute || options.dryRun) return noteMissing
  return (error: Error): void => note(oneLine(`--execute would be refused: ${error.message}`))
}

/** Runs a check that throws MissingPermissionError. A check that gets no answer fails no preview. */
export async function previewCheck(check: Promise<void>, onMissing = noteMissing): Promise<void> {
  await nullOnError(check, (error) => {
    if (error instanceof MissingPermissionError) onMissing(error)
    else note(oneLine(`the permissions were not checked: ${error.message}`))
  })
}

/**
 * Notes the permissions that the user lacks.
 *
 * @param action follows "Cannot"
 */
export async function previewPermissions(
  client: ClusterClient,
  action: string,
  { cluster, topics, group }: Permissions,
  onMissing = noteMissing,
): Promise<void> {
  const preview = (check: Promise<void>) => previewCheck(check, onMissing)
  if (cluster !== undefined) await preview(checkClusterPermissions(client, action, cluster))
  if (topics !== undefined && topics[0].length > 0) {
    const [names, ...permissions] = topics
    await preview(checkTopicPermissions(client, action, [...new Set(names)], permissions))
  }
  // Asking for a coordinator would create the topic of the offsets.
  if (group !== undefined && !(await client.lacksCoordinatorTopicFor('group')))
    await preview(checkGroupPermission(client, action, ...group))
}

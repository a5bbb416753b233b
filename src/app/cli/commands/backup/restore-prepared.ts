/**
 * Defines `--prepare` and `--old-data` of `backup restore`, for nodes that format themselves by
 * `CLUSTER_ID`, and chooses the restore procedure that these options ask for.
 */
import { Option } from 'commander'
import { isUuid, manualPage } from '#foundation/base'
import { ArchiveError } from '#storage/archive'
import { isRestoredClusterId } from '#broker/quorum'
import {
  nodesThatRan,
  prepareRestore,
  RestoreError,
  restoreNodes,
  restorePrepared,
} from '#operations/backup/restore'
import type { RestoreTarget } from '#operations/backup/restore'
import { fromEnvironment, isInImage } from '#app/node'
import { note } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { useArchive } from './open-archive.ts'
import type { ArchiveOptions } from './open-archive.ts'

export interface PreparedRestoreOptions extends ArchiveOptions {
  readonly prepare?: true
  readonly oldData?: 'keep' | 'delete'
  readonly clusterId?: string
}

export function preparedOptions(): Option[] {
  return [
    new Option(
      '--prepare',
      'for nodes that format themselves, as in containers: print a new CLUSTER_ID and the command for all nodes',
    )
      .conflicts(['topic', 'log', 'queue', 'clusterId', 'nodes', 'oldData', 'standalone'])
      .implies({ dryRun: true }),
    new Option(
      '--old-data <what>',
      'after --prepare: move what the directories hold into a folder there, or delete it',
    )
      .choices(['keep', 'delete'])
      .conflicts(['topic', 'log', 'queue', 'nodes']),
  ]
}

/** The id that `--prepare` has made, from `--cluster-id` or `CLUSTER_ID`; null if neither has one. */
export function preparedIdOf({ clusterId, prepare }: PreparedRestoreOptions): string | null {
  const id = clusterId ?? fromEnvironment(process.env).clusterId
  return !prepare && id !== undefined && isRestoredClusterId(id) ? id : null
}

/** {@link restoreNodes}, or what the options put in its place. */
export async function restorerFor(options: PreparedRestoreOptions): Promise<typeof restoreNodes> {
  if (options.prepare) return prepareRestore
  const { oldData } = options
  const clusterId = preparedIdOf(options)
  if (clusterId === null) {
    if (oldData === undefined) {
      return async (deps, reader, nodes, rest) => {
        for (const node of nodes) await refuseMemberThatRan(node, options)
        return restoreNodes(deps, reader, nodes, rest).catch(withHint)
      }
    }
    throw new UsageError(
      "Cannot use --old-data without the new cluster's id: run this command with --prepare in its place, and give every node the CLUSTER_ID that it prints",
    )
  }
  const startedIds = await startedIdsOf(clusterId, options)
  const onNote = (message: string): void => note(oneLine(message))
  const own = { clusterId, oldData, startedIds, onNote }
  return (deps, reader, nodes, rest) => restorePrepared(deps, reader, nodes, { ...rest, ...own })
}

/** A second restore would give it the directory id of its lost disk, without that disk's votes. */
async function refuseMemberThatRan(
  { nodeId, members }: RestoreTarget,
  options: PreparedRestoreOptions,
): Promise<void> {
  const { clusterId } = options
  if (members.length === 0 || clusterId === undefined || !isUuid(clusterId)) return
  if (!(await startedIdsOf(clusterId, options)).includes(nodeId)) return
  throw new RestoreError(
    'INVALID',
    `Cannot restore node ${nodeId}: it has run in the restored cluster ${clusterId} already. If it has lost its data, start it with an empty directory (${manualPage('docs/operations/grow.md', 'Replace a lost machine')})`,
  )
}

/** A node that has lost its disk has no other trace of its past than the new cluster's archive. */
async function startedIdsOf(clusterId: string, options: ArchiveOptions): Promise<number[]> {
  try {
    return await useArchive({ ...options, archive: clusterId }, ({ reader }) =>
      nodesThatRan(reader),
    )
  } catch (error) {
    const isNew = error instanceof ArchiveError && ['NO_ARCHIVE', 'NO_POINT'].includes(error.code)
    if (isNew) return []
    throw error
  }
}

function withHint(error: unknown): never {
  const formatsItself = isInImage(process.env) || fromEnvironment(process.env).clusterId
  if (formatsItself && error instanceof RestoreError && error.code === 'NOT_EMPTY') {
    const hint = `In a container, begin with --prepare (${manualPage('docs/operations/deploy.md', 'Restore')})`
    throw new RestoreError(error.code, `${error.message}. ${hint}`)
  }
  throw error
}

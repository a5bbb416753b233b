import { randomUuid } from '#foundation/base'
import { nodeClock, nodeDisk, nodeEntropy } from '#foundation/io'
import { checkNoUnfinishedRestore, withLockedDirs } from '#storage/log'
import { formatDirectories, readIdentity } from '#broker/quorum'
import { checkDataPlace, checkFolderNames } from '#app/node'
import { UsageError } from '../failure.ts'
import type { LocalNode } from './plan.ts'

/**
 * Formats the node directories at the first start. It never recreates a single lost directory,
 * because that controller would have forgotten its votes and could vote twice.
 *
 * @throws UsageError if `dataDir` belongs to a single node, only some directories are formatted, or
 *   they belong to different clusters
 * @throws ConfigError, QuorumError, LogError, DiskError
 */
export async function prepareLocalCluster(
  dataDir: string,
  nodes: readonly LocalNode[],
): Promise<void> {
  checkFolderNames(nodeDisk, [dataDir])
  checkDataDir(dataDir, nodes)
  const isFormatted = nodes.every(({ logDir }) => readIdentity(nodeDisk, logDir) !== null)
  // One lock for all nodes, so that two first starts cannot give them different cluster ids.
  await withLockedDirs(nodeDisk, isFormatted ? [] : [dataDir], () => formatIfNew(dataDir, nodes))
}

function checkDataDir(dataDir: string, nodes: readonly LocalNode[]): void {
  for (const dir of [dataDir, ...nodes.map(({ logDir }) => logDir)])
    checkNoUnfinishedRestore(nodeDisk, dir)
  if (readIdentity(nodeDisk, dataDir) !== null) {
    throw new UsageError(
      `Cannot start a cluster in ${dataDir}: it holds the data of a single node. Start that without --nodes, or choose another directory with --data`,
    )
  }
}

async function formatIfNew(dataDir: string, nodes: readonly LocalNode[]): Promise<void> {
  // A single node may have taken the directory before the lock.
  checkDataDir(dataDir, nodes)
  const identities = nodes.map(({ logDir }) => readIdentity(nodeDisk, logDir))
  const known = identities.filter((identity) => identity !== null)
  if (known.length === nodes.length) return checkOneCluster(known.map(({ clusterId }) => clusterId))
  const missing = nodes.filter((_, index) => identities[index] === null)
  const [clusterId] = known.map((identity) => identity.clusterId)
  if (clusterId !== undefined) {
    const dirs = missing.map(({ logDir }) => logDir).join(', ')
    throw new UsageError(
      `Cannot start the cluster: ${dirs} ${missing.length === 1 ? 'is' : 'are'} empty, but others belong to cluster ${clusterId}. A node that lost its disk is formatted by hand: highwater format --cluster-id ${clusterId}`,
    )
  }
  checkDataPlace(nodeDisk, [dataDir], [])
  const deps = { disk: nodeDisk, clock: nodeClock, entropy: nodeEntropy }
  const newId = randomUuid((size) => nodeEntropy.randomBytes(size))
  for (const { id, logDir } of nodes) {
    await formatDirectories(deps, {
      clusterId: newId,
      nodeId: id,
      dirs: [logDir],
      metadataLogDir: logDir,
      standalone: null,
      ignoreFormatted: false,
    })
  }
}

function checkOneCluster(ids: readonly string[]): void {
  if (new Set(ids).size === 1) return
  throw new UsageError(
    `Cannot start the cluster: its directories belong to different clusters, ${[...new Set(ids)].join(', ')}`,
  )
}

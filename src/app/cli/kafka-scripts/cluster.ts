/**
 * Emulates the Kafka scripts that health checks use: they wait for
 * brokers (`cub kafka-ready`), or print the cluster id, the API versions or the quorum's status.
 */
import { apis, DescribeClusterRequest, DescribeClusterResponse } from '#kafka/protocol'
import { highwaterApis } from '#kafka/protocol/extensions'
import { checkError, formatAddress, isRetriable, retry, UnreachableError } from '#client'
import type { ClusterClient } from '#client'
import { describeQuorum } from '#client/admin'
import type { QuorumReplica } from '#client/admin'
import { UsageError } from '../failure.ts'
import { oneLine } from '../output.ts'
import { missing } from './arguments.ts'
import type { Arguments } from './arguments.ts'
import type { Task } from './form.ts'

/**
 * Waits until the cluster has that many brokers. With 0, a connection is enough, also to a
 * controller. After `waitMs` it throws the last error.
 */
export async function waitForBrokers(
  client: ClusterClient,
  count: number,
  waitMs: number,
): Promise<void> {
  const check = async (): Promise<void> => {
    await client.any()
    const found = count === 0 ? 0 : (await client.metadata([])).brokers.length
    if (found >= count) return
    throw new UnreachableError(`Cannot use the cluster: found ${found} brokers, wanted ${count}`)
  }
  await retry(client, check, { forMs: waitMs })
}

/** Confluent's `cub kafka-ready BROKERS SECONDS`. */
export function kafkaReady(args: Arguments): Task {
  const count = Number(args.operand('the number of brokers'))
  const seconds = Number(args.operand('the timeout'))
  if (!Number.isInteger(count) || !Number.isInteger(seconds))
    throw new UsageError('the number of brokers and the timeout must be whole numbers')
  return (client) => waitForBrokers(client, count, seconds * 1000).then(() => [])
}

export function clusterId(): Task {
  return async (client) => [oneLine(`Cluster ID: ${(await client.metadata([])).clusterId}`)]
}

/** As Kafka's tool does, it reports a broker that does not answer, and goes on. */
export function apiVersions(): Task {
  return async (client) => {
    const { brokers } = await client.metadata([])
    return Promise.all(
      brokers.map(async ({ nodeId, rack, ...address }) => {
        const versions = await versionsOf(client, nodeId).catch((error: unknown) => {
          if (!isRetriable(error)) throw error
          return `ERROR: ${(error as Error).message}`
        })
        return `${oneLine(`${formatAddress(address)} (id: ${nodeId} rack: ${rack})`)} -> ${versions}`
      }),
    )
  }
}

async function versionsOf(client: ClusterClient, nodeId: number): Promise<string> {
  const { apiVersions: answer } = await client.node(nodeId)
  // Apache Kafka's script is not told of our own APIs.
  const listed = (answer?.apiKeys ?? []).filter(({ apiKey }) => !highwaterApis.has(apiKey))
  const lines = listed.map(({ apiKey, minVersion, maxVersion }) => {
    const api = apis.get(apiKey)
    const range = minVersion === maxVersion ? minVersion : `${minVersion} to ${maxVersion}`
    return `\t${api?.name ?? 'UNKNOWN'}(${apiKey}): ${range}${api ? ` [usable: ${maxVersion}]` : ''}`
  })
  return `(\n${lines.join(',\n')}\n)`
}

const LABEL_WIDTH = 24
const METADATA_KEY = 3
/** An endpoint type of DescribeCluster. */
const CONTROLLERS = 2

/** `kafka-metadata-quorum describe --status` */
export function quorumStatus(args: Arguments): Task {
  if (!args.has('--status')) missing('--status')
  return async (client) => {
    const quorum = await describeQuorum(client)
    const [last] = quorum.voters.toSorted((a, b) => b.lag - a.lag)
    const fields = {
      ClusterId: await clusterIdOf(client),
      LeaderId: quorum.leaderId,
      LeaderEpoch: quorum.leaderEpoch,
      HighWatermark: quorum.highWatermark,
      MaxFollowerLag: last?.lag ?? 0,
      MaxFollowerLagTimeMs: last?.lag ? (last.lagMs ?? -1) : 0,
      CurrentVoters: `[${quorum.voters.map(replicaText).join(', ')}]`,
      CurrentObservers: `[${quorum.observers.map(replicaText).join(', ')}]`,
    }
    return Object.entries(fields).map(([name, value]) =>
      oneLine(`${`${name}:`.padEnd(LABEL_WIDTH)}${value}`),
    )
  }
}

function replicaText({ id, directoryId, endpoints }: QuorumReplica): string {
  const addresses = endpoints.map((it) => JSON.stringify(`${it.name}://${formatAddress(it)}`))
  const tail = addresses.length === 0 ? '' : `, "endpoints": [${addresses.join(', ')}]`
  return `{"id": ${id}, "directoryId": ${JSON.stringify(directoryId)}${tail}}`
}

/** A controller serves no Metadata, and DescribeCluster only if it is asked for controllers (KIP-919). */
async function clusterIdOf(client: ClusterClient): Promise<string | null> {
  const node = await client.any()
  const isBroker = node.apiVersions?.apiKeys.some(({ apiKey }) => apiKey === METADATA_KEY)
  if (isBroker) return (await client.metadata([])).clusterId
  const request = { endpointType: CONTROLLERS, includeClusterAuthorizedOperations: false }
  const answer = await node.send(DescribeClusterRequest, DescribeClusterResponse, request)
  checkError(answer.errorCode, 'describe the cluster', answer.errorMessage)
  return answer.clusterId
}

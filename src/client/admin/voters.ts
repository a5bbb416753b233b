/** Adds and removes quorum voters (KIP-853), and unregisters controllers (KIP-1312). */
import {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
  errorCodes,
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, KafkaError } from '../errors.ts'
import { askQuorum } from './quorum.ts'
import type { QuorumEndpoint, QuorumReplica } from './quorum.ts'

/** A controller and the id of its metadata directory. */
export interface Voter {
  readonly id: number
  readonly directoryId: string
}

/**
 * Finds the replica with this node id.
 *
 * @param directoryId needed if several replicas have the id, which happens for a while after a node
 *   returns with a new disk
 * @throws ArgumentError
 */
export function findVoter(
  action: string,
  replicas: readonly QuorumReplica[],
  id: number,
  directoryId: string | undefined,
): Voter {
  if (directoryId !== undefined) return { id, directoryId }
  const found = replicas.flatMap((replica) =>
    replica.id === id && replica.directoryId !== null ? [replica.directoryId] : [],
  )
  const [only] = found
  if (only !== undefined && found.length === 1) return { id, directoryId: only }
  throw new ArgumentError(`Cannot ${action} ${id}: ${whyNot(replicas, id, found)}`)
}

function whyNot(replicas: readonly QuorumReplica[], id: number, found: readonly string[]): string {
  if (found.length > 0)
    return `it has several directories, ${found.join(' and ')}; choose one with --directory`
  if (replicas.some((replica) => replica.id === id))
    return 'the quorum does not tell its directory id; name it with --directory (it stands in meta.properties)'
  const known = [...new Set(replicas.map((replica) => replica.id))]
  return `the quorum knows only ${known.join(', ') || 'nobody'}`
}

/** Resolves when the quorum has committed the change. Throws KafkaError. */
export async function addVoter(
  client: ClusterClient,
  { id, directoryId }: Voter,
  endpoints: readonly QuorumEndpoint[],
): Promise<void> {
  await askQuorum(client, async (node) => {
    const answer = await node.send(AddRaftVoterRequest, AddRaftVoterResponse, {
      clusterId: null,
      timeoutMs: client.timeoutMs,
      voterId: id,
      voterDirectoryId: directoryId,
      listeners: [...endpoints],
    })
    check(answer, `add voter ${id}`)
  })
}

/** Resolves when the quorum has committed the change. Throws KafkaError. */
export async function removeVoter(
  client: ClusterClient,
  { id, directoryId }: Voter,
): Promise<void> {
  await askQuorum(client, async (node) => {
    const answer = await node.send(RemoveRaftVoterRequest, RemoveRaftVoterResponse, {
      clusterId: null,
      voterId: id,
      voterDirectoryId: directoryId,
    })
    check(answer, `remove voter ${id}`)
  })
}

/** Makes the cluster forget a controller. Throws KafkaError; RpcError before Apache Kafka 4.4. */
export async function unregisterController(client: ClusterClient, id: number): Promise<void> {
  await askQuorum(client, async (node) => {
    const answer = await node.send(UnregisterControllerRequest, UnregisterControllerResponse, {
      controllerId: id,
    })
    check(answer, `unregister controller ${id}`)
  })
}

function check(
  { errorCode, errorMessage }: { errorCode: number; errorMessage: string | null },
  action: string,
): void {
  if (errorCode === errorCodes.NONE) return
  throw new KafkaError(errorCode, action, errorMessage)
}

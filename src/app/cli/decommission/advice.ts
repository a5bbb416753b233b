/**
 * Gathers warnings for an operator who decommissions a broker: it is also a quorum voter, too few
 * brokers remain for a default replication factor, or other brokers are down.
 */
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { describeConfigs, tryQuorum } from '#client/admin'
import type { LeavingBroker } from './leaving-broker.ts'

/** Each key gives the replication factor of topics that may not exist yet. */
const FACTOR_KEYS: Readonly<Record<string, string | null>> = {
  'default.replication.factor': null,
  'offsets.topic.replication.factor': '__consumer_offsets',
  'transaction.state.log.replication.factor': '__transaction_state',
  'share.coordinator.state.topic.replication.factor': '__share_group_state',
}

export interface Advice {
  readonly isVoter: boolean
  readonly warnings: readonly string[]
}

/** Leaves out what the cluster does not tell this user. */
export async function adviceOn(client: ClusterClient, found: LeavingBroker): Promise<Advice> {
  const voting = await votingWarning(client, found.id)
  const down = found.others.filter(({ isFenced }) => isFenced).map(({ id }) => id)
  const warnings = [
    ...(voting === null ? [] : [voting]),
    ...(await factorWarnings(client, found)),
    ...down.map((id) => `broker ${id} is down: it keeps its replicas and gets no others`),
  ]
  return { isVoter: voting !== null, warnings }
}

async function votingWarning(client: ClusterClient, id: number): Promise<string | null> {
  const quorum = await nullOnError(tryQuorum(client), () => {})
  const voter = quorum?.voters.find((it) => it.id === id)
  if (voter === undefined) return null
  const removal =
    voter.directoryId === null
      ? `highwater feature upgrade kraft.version=1, because the voters are static, and highwater quorum remove-voter ${id}`
      : `highwater quorum remove-voter ${id}`
  return `node ${id} is also a voter of the controller quorum, and stays one. Start it again with process.roles=controller, or, before you stop it for good, run ${removal}`
}

async function factorWarnings(client: ClusterClient, found: LeavingBroker): Promise<string[]> {
  const other = found.others.find(({ isFenced }) => !isFenced)
  if (other === undefined) return []
  const target = { kind: 'broker', name: String(other.id) } as const
  const values = (await nullOnError(describeConfigs(client, target), () => {})) ?? []
  const remaining = found.others.length
  return values.flatMap(({ name, value }) => {
    const topic = FACTOR_KEYS[name]
    if (topic === undefined || Number(value) <= remaining) return []
    if (found.partitions.some((it) => it.topic === topic)) return []
    return `${name} is ${value}, so ${remaining} brokers cannot create ${topic ?? 'topics that rely on it'}`
  })
}

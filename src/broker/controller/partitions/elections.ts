/**
 * Chooses a partition's leader (PartitionChangeBuilder in Apache Kafka, KIP-966). Among the
 * replicas that can lead, it tries:
 *
 * 1. a valid replica: one in the ISR or, if the ISR is empty, an eligible leader replica;
 * 2. the last known leader;
 * 3. any replica, if unclean elections are allowed.
 *
 * The last two are unclean, because records may be lost.
 */
import type { PartitionImage } from '#kafka/metadata'

/**
 * `preferred`: the first replica if it is valid. `online`: the present leader as long as it is
 * valid. `unclean`: like `online`, and the partition gets a leader even if records are lost.
 */
export type ElectionKind = 'preferred' | 'online' | 'unclean'

export interface Elected {
  /** -1: nobody may lead. */
  readonly leader: number
  readonly unclean: boolean
}

interface ElectionRules {
  readonly election: ElectionKind
  readonly canLead: (partition: PartitionImage, brokerId: number) => boolean
}

/** @param isr in-sync replicas after the change that asks for the election; `elr` likewise */
export function electLeader(
  partition: PartitionImage,
  replicas: readonly number[],
  isr: readonly number[],
  elr: readonly number[],
  rules: ElectionRules,
): Elected {
  const { election } = rules
  const canLead = (id: number): boolean => rules.canLead(partition, id)
  const candidates = isr.length > 0 ? isr : elr
  const isValid = (id: number): boolean => candidates.includes(id) && canLead(id)
  const present = isValid(partition.leader) ? partition.leader : undefined
  const preferred = election === 'preferred' ? replicas[0] : undefined
  const clean =
    (preferred !== undefined && isValid(preferred) ? preferred : undefined) ??
    present ??
    replicas.find(isValid)
  if (clean !== undefined) return { leader: clean, unclean: false }
  const [lastLeader, ...others] = partition.lastKnownElr
  // This applies even if ELR has been turned off since, or the partition would stay leaderless.
  const isRemembered = isr.length + elr.length === 0 && others.length === 0
  const remembered = isRemembered ? replicas.find((id) => id === lastLeader) : undefined
  if (remembered !== undefined && canLead(remembered)) return { leader: remembered, unclean: true }
  const any = election === 'unclean' ? replicas.find(canLead) : undefined
  return any === undefined ? { leader: -1, unclean: false } : { leader: any, unclean: true }
}

/** True if this change of a partition gives it a leader that was neither in sync nor eligible. */
export function isUncleanElection(change: {
  readonly before?: PartitionImage | undefined
  readonly partition: PartitionImage
}): boolean {
  const { before, partition } = change
  const { leader, leaderRecovering } = partition
  if (before === undefined || leader < 0 || leader === before.leader) return false
  return leaderRecovering && !before.isr.includes(leader) && !before.elr.includes(leader)
}

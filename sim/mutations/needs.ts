/** Conditions on what a seed draws, for the `needs` of mutants. */
import type { BackupFaultKind } from '../backup/profile.ts'
import type { Profiles } from '../simulations.ts'

interface Faulty<Kind> {
  readonly faultKinds: readonly Kind[]
  readonly faults: number
}

/** The run has many faults, and at least 40 % of them are of these kinds. */
export function hasMany<Kind>(profile: Faulty<Kind>, ...kinds: NoInfer<Kind>[]): boolean {
  const wanted = profile.faultKinds.filter((kind) => kinds.includes(kind))
  return profile.faults >= 12 && wanted.length >= 0.4 * profile.faultKinds.length
}

/** The node often loses power, and its clients work for long enough to see it. */
export function losesPower(profile: Profiles['storage']): boolean {
  const { operations, thinkMs, clients, faultGapMs } = profile
  const lasts = (operations * thinkMs) / clients > 8 * faultGapMs[1]
  return lasts && hasMany(profile, 'powerCut', 'powerCutInCall', 'powerCutAtAnswer')
}

/** The node flushes before it acknowledges. With 0 bytes of journal it flushes the segments. */
export function flushesBeforeAck(profile: Profiles['storage'], journalBytes: number): boolean {
  const journal = profile.properties.get('log.flush.journal.bytes')
  return profile.flush.kind === 'beforeAck' && journal === String(journalBytes)
}

/** Three nodes without transactions: the cheapest cluster that survives the loss of a node. */
export function hasThreeNodes({ nodes, transactions }: Profiles['cluster']): boolean {
  return nodes.length === 3 && transactions === null
}

/** Leaders are often cut off, and the others soon elect a new one. */
export function cutsLeadersOff(profile: Profiles['cluster']): boolean {
  const sessionMs = profile.nodes[0]?.properties.get('broker.session.timeout.ms')
  return sessionMs !== '9000' && profile.faultGapMs[0] >= 1_000 && hasMany(profile, 'isolate')
}

/** One node is the cheapest cluster, and enough for bugs that do not depend on replication. */
export function hasOneNode({ nodes }: Profiles['cluster']): boolean {
  return nodes.length === 1
}

/** Producers use transaction version 2 from the start. */
export function usesTv2({ transactions }: Profiles['cluster']): boolean {
  return transactions?.upgradeAfter === 0
}

/** All consumers are static, and those that follow one another often speak different protocols. */
export function mixesStaticMembers({ consumers }: Profiles['groups']): boolean {
  return consumers.staticSeats === consumers.seats && consumers.classicChance > 0.5
}

/** Many of the run's faults are of this kind. */
export function strikesBackup(profile: Profiles['backup'], kind: BackupFaultKind): boolean {
  const { backupFaultKinds, faults } = profile
  return faults >= 3 && backupFaultKinds.length <= 2 && backupFaultKinds.includes(kind)
}

/**
 * Remembers the last classic member that a group has refused because its assignors or its protocol
 * type do not match. The client is told only INCONSISTENT_GROUP_PROTOCOL, and the group looks
 * healthy without that member, so the cause is logged and shown when the group is described. The
 * refusal is kept only in memory.
 */
import { formatAgo } from '#foundation/base'
import type { CallContext, GroupStep } from './kind.ts'

/** A client that goes on trying is logged so often. */
const LOG_INTERVAL_MS = 60_000
/** A client that has given up is shown for so long. */
const SHOWN_MS = 600_000
const NAMES_MAX = 10
const NAME_LENGTH_MAX = 100

interface Offer {
  readonly protocolType: string
  readonly protocols: ReadonlyArray<{ readonly name: string }>
}

/** What a group's classic members have joined with. */
interface Members {
  readonly protocolType: string
  readonly protocolCounts: ReadonlyMap<string, number>
  readonly count: number
}

interface Refusal {
  readonly client: string
  readonly why: string
  readonly atMs: number
  readonly loggedMs: number
}

type Group = { readonly groupId: string }

const refusals = new WeakMap<Group, Refusal>()

export function noteRefusedMember(
  step: GroupStep,
  group: Group,
  { call, context }: { readonly call: Offer; readonly context: CallContext },
  members: Members,
): void {
  const [client, why] = [clientOf(context), whyRefused(call, members)]
  let loggedMs = refusals.get(group)?.loggedMs ?? -Infinity
  if (Math.abs(step.nowMs - loggedMs) >= LOG_INTERVAL_MS) {
    const message = `Group '${group.groupId}' refuses ${client}: ${why}`
    step.note('warn', 'group.member.refused', message, { group: group.groupId })
    loggedMs = step.nowMs
  }
  refusals.set(group, { client, why, atMs: step.nowMs, loggedMs })
}

/** Call it for a join that is let in. The first member of a group sets new rules. */
export function forgetRefusedMember(group: Group, context: CallContext, isFirst: boolean): void {
  const refusal = refusals.get(group)
  if (refusal !== undefined && (isFirst || refusal.client === clientOf(context)))
    refusals.delete(group)
}

/** For the `errorMessage` of a group that is described without an error, which other clients ignore. */
export function describeRefusedMember(step: GroupStep, group: Group): { errorMessage?: string } {
  const refusal = refusals.get(group)
  const agoMs = step.nowMs - (refusal?.atMs ?? -Infinity)
  if (refusal === undefined || agoMs > SHOWN_MS) return {}
  const { client, why } = refusal
  return { errorMessage: `it refused ${client} ${formatAgo(Math.max(0, agoMs))} ago: ${why}` }
}

function clientOf({ clientId, session }: CallContext): string {
  return `the client '${clientId.slice(0, NAME_LENGTH_MAX)}' on ${session.clientHost}`
}

function whyRefused(offer: Offer, { protocolType, protocolCounts, count }: Members): string {
  if (offer.protocolType !== protocolType)
    return `that has the protocol type ${listed([offer.protocolType])}, and the members have ${listed([protocolType])}`
  const offered = offer.protocols.map(({ name }) => name)
  const shared = [...protocolCounts].flatMap(([name, users]) => (users === count ? name : []))
  return `that offers the assignors ${listed(offered)}, and the members share only ${listed(shared)}`
}

function listed(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_MAX).map((name) => `'${name.slice(0, NAME_LENGTH_MAX)}'`)
  return `${shown.join(', ') || 'none'}${names.length > NAMES_MAX ? ' and more' : ''}`
}

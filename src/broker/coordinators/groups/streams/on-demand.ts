/**
 * A placeholder that loads the streams kind of group on demand. A node imports the rest of this
 * folder only when it meets the first record or request of a streams group.
 */
import type { GroupKind, GroupRequest } from '../kind.ts'
import type { streamsKind } from './kind.ts'

type Kind = typeof streamsKind

const [FIRST_TYPE, LAST_TYPE] = [17, 23]

let kind: Kind | null = null
let importing: Promise<Kind> | undefined
/** The states whose replay has met a record of a streams group before the import. */
const incomplete = new WeakSet<object>()

export function loadStreams(): Promise<Kind> {
  return (importing ??= import('./kind.ts').then(({ streamsKind }) => (kind = streamsKind)))
}

function onDemand<Request, Response>(
  pick: (requests: Kind['requests']) => GroupRequest<Request, Response>,
): GroupRequest<Request, Response> {
  return (...call) =>
    kind === null
      ? loadStreams().then(({ requests }) => pick(requests)(...call))
      : pick(kind.requests)(...call)
}

export const streams = {
  requests: {
    streamsGroupHeartbeat: onDemand((requests) => requests.streamsGroupHeartbeat),
    streamsGroupDescribe: onDemand((requests) => requests.streamsGroupDescribe),
  },
  apply(state, record) {
    if (kind !== null) return kind.apply(state, record)
    const type = record.key.readInt16BE(0)
    if (type >= FIRST_TYPE && type <= LAST_TYPE) incomplete.add(state)
  },
  missingCode: (state) => (incomplete.has(state) ? loadStreams() : null),
  loaded: (step) => kind?.loaded(step),
  ids: (state) => kind?.ids(state) ?? [],
  find: (step, groupId, earlier) => (kind === null ? earlier : kind.find(step, groupId, earlier)),
  checkInvariants: (state) => kind?.checkInvariants(state),
} satisfies GroupKind

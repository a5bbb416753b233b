/**
 * Thrown to close a producer's connection, instead of returning REQUEST_TIMED_OUT, if this node's
 * leader lease has expired: neither the in-sync followers nor the controller have confirmed its
 * leadership recently, so another node may have become the leader. After REQUEST_TIMED_OUT,
 * librdkafka resends the records to the same node, where they queue behind its earlier requests.
 * After a disconnect, every client refreshes its metadata from the other nodes.
 *
 * Either way the client does not know whether its records were stored, and retries. FindCoordinator
 * throws it too, for a similar reason.
 */
export class LeadershipUnconfirmedError extends Error {
  constructor(what = 'A write has timed out') {
    super(`${what}, and this node has lost contact with its followers and the controller`)
  }
}

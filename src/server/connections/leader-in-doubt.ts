/**
 * Closes a producer's connection in place of the answer REQUEST_TIMED_OUT, if another node may lead
 * by now. After that error librdkafka sends the records to the same node again, where they wait behind
 * its earlier requests. After a disconnect, every client asks the other nodes who leads.
 *
 * Either way the client does not know whether its records were stored, and sends them again.
 */
export class LeaderInDoubt extends Error {
  constructor() {
    super('A write has timed out, and this node hears neither its followers nor the controller')
  }
}

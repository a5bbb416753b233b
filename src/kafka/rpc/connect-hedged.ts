/**
 * Opens a connection without waiting long for lost packets. TCP repeats the first packet of a
 * connection only after a second (RFC 6298, section 2.1), and at 5 % loss one connection in a hundred
 * needs two such waits. For a follower that delay is enough for the failure detector to consider it
 * dead.
 */
import type { Clock } from '#foundation/io'
import type { NodeConnection } from './node-connection.ts'

/** When further attempts begin, unless one has ended. */
const SPARES_AT_MS = [300, 600]

/** Ends as the first attempt to end does. The connections of the others are closed. */
export function connectHedged(
  clock: Pick<Clock, 'after'>,
  connect: () => Promise<NodeConnection>,
): Promise<NodeConnection> {
  const { promise, resolve, reject } = Promise.withResolvers<NodeConnection>()
  let hasEnded = false
  const attempt = async (): Promise<void> => {
    try {
      const connection = await connect()
      if (hasEnded) connection.close()
      else resolve(connection)
    } catch (error) {
      reject(error)
    }
    hasEnded = true
    for (const spare of spares) spare.cancel()
  }
  const spares = SPARES_AT_MS.map((delayMs) => clock.after(delayMs, () => void attempt()))
  void attempt()
  return promise
}

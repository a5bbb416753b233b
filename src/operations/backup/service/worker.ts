/** The entry of the archiver's worker thread. */
import { nodeIo } from '#foundation/io'
import { joinParent } from '#foundation/io/node/worker-threads'
import { startArchiving } from './archiving.ts'
import type { ArchiverSetup, BrokerSide } from './link.ts'

joinParent<ArchiverSetup, BrokerSide>(({ data: setup, peer: broker }) => {
  const { peer, ended } = startArchiving(nodeIo(), setup, broker)
  // The rejection ends the thread, and the broker starts a new one.
  void ended.then((reason) => Promise.reject(new Error(reason)))
  return peer
})

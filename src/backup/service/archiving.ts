/** The archiver's side of the service: it puts store, source and archiver together. */
import { Archiver } from '../../archive/index.ts'
import { AssertionError, describeBug, present } from '../../base/index.ts'
import type { Io } from '../../io/index.ts'
import { ClusterSource } from '../source/cluster-source.ts'
import type { ArchiverSetup, BrokerSide, Launched } from './link.ts'
import { Watch } from './watch.ts'

export function startArchiving(io: Io, setup: ArchiverSetup, broker: BrokerSide): Launched {
  const { nodeId, clusterId, key, intervalMs, retentionMs } = setup
  const source = new ClusterSource(io, broker, nodeId)
  let { isBegun } = setup
  const failed = Promise.withResolvers<string>()
  const opening = present(io.openStore, 'The node can open a store')(
    setup.store,
    (message) => void broker.tell({ kind: 'warning', message }),
  ).then((store) => {
    const archiver = new Archiver(io, store, source, {
      id: clusterId,
      kind: 'cluster',
      ...(key && { key: Buffer.from(key) }),
      intervalMs,
      retentionMs,
      isBegun: () => isBegun,
      onBegun() {
        isBegun = true
        return broker.noteBegun()
      },
      onEvent(event) {
        // The archiver has then stopped for good. A new one keeps nothing of its state.
        if (event.kind === 'failure' && event.error instanceof AssertionError) {
          failed.resolve(describeBug(event.error))
        } else watch.take(event)
      },
    })
    const watch: Watch = new Watch(io.clock, archiver, (news) => void broker.tell(news))
    archiver.start()
    return { store, archiver, watch }
  })
  opening.catch((error: unknown) => failed.resolve(String(error)))
  return {
    peer: {
      standing: async (withEnds) => (await opening).watch.standing(withEnds),
      setBegun: async (value) => void (isBegun = value),
      stop: async (finalPointMs) => (await opening).archiver.stop({ finalPointMs }),
    },
    ended: failed.promise,
    end() {
      source.close()
      opening.then(
        ({ store, watch }) => {
          watch.close()
          store.close()
        },
        () => {}, // `ended` has the error.
      )
    },
  }
}

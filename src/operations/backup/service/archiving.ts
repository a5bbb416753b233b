/**
 * Runs the archiver's side of the backup service: creates the object store's client, the cluster
 * source and the `Archiver`, and connects them.
 */
import { AssertionError, describeBug, present } from '#foundation/base'
import { within } from '#foundation/io'
import type { Io } from '#foundation/io'
import { Archiver } from '#storage/archive'
import { ClusterSource } from '../source/cluster-source.ts'
import type { ArchiverSetup, BrokerSide, RunningArchiver } from './link.ts'
import { sharesDisk } from './shared-disk.ts'
import { StatusReporter } from './status-reporter.ts'

/** A leader asks the other replicas for a damaged batch as soon as it meets it. */
const REPAIR_MS = 5_000
/** Well below what the broker waits for an answer. */
const LOOK_MS_MAX = 500

export function startArchiving(io: Io, setup: ArchiverSetup, broker: BrokerSide): RunningArchiver {
  const { nodeId, clusterId, key, intervalMs, retentionMs, checkIntervalMs } = setup
  const source = new ClusterSource(io, broker, nodeId)
  let { isBegun } = setup
  let isOnLogDisk = false
  const compareDisks = async (): Promise<void> => {
    isOnLogDisk = await sharesDisk(io.disk, setup.store.url, setup.logDirs)
  }
  const failed = Promise.withResolvers<string>()
  const opening = present(io.openObjectStore, 'The node can open a store')(
    setup.store,
    (message) => void broker.emit({ kind: 'warning', message }),
  ).then((store) => {
    const archiver = new Archiver(io, store, source, {
      id: clusterId,
      kind: 'cluster',
      ...(key && { key: Buffer.from(key) }),
      intervalMs,
      retentionMs,
      checkIntervalMs,
      repairMs: REPAIR_MS,
      isBegun: () => isBegun,
      onBegun() {
        isBegun = true
        return broker.noteBegun()
      },
      onEvent(event) {
        // The folder may have been mounted meanwhile. It has just answered, so this will not hang.
        if (event.kind === 'point') void compareDisks()
        // The archiver has then stopped for good. A new one keeps nothing of its state.
        if (event.kind === 'failure' && event.error instanceof AssertionError) {
          failed.resolve(describeBug(event.error))
        } else reporter.take(event)
      },
    })
    const reporter: StatusReporter = new StatusReporter(
      io.clock,
      archiver,
      (event) => void broker.emit(event),
    )
    void compareDisks()
    archiver.start()
    return { store, archiver, reporter }
  })
  opening.catch((error: unknown) => failed.resolve(String(error)))
  return {
    peer: {
      async status(withEnds) {
        const { archiver, reporter } = await opening
        if (withEnds) await within(io.clock, LOOK_MS_MAX, archiver.look())
        return { ...reporter.status(withEnds), sharesDisk: isOnLogDisk }
      },
      setBegun: async (value) => void (isBegun = value),
      setRetention: async (value) => (await opening).archiver.setRetention(value),
      stop: async (finalPointMs) => (await opening).archiver.stop({ finalPointMs }),
    },
    ended: failed.promise,
    end() {
      source.close()
      opening.then(
        ({ store, reporter }) => {
          reporter.close()
          store.close()
        },
        () => {}, // `ended` has the error.
      )
    },
  }
}

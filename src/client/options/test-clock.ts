/**
 * The hidden option keys by which `highwater/testing` passes its clock and its test cluster to a
 * queue, a replicated log or a store.
 */
import type { Clock, Io } from '#foundation/io'

/**
 * Under this key `highwater/testing` puts a clock into the options of a queue or a replicated log, so that
 * a test's fake timers do not stop it. The symbol is registered, because each entry point has its own copy.
 */
export const TEST_CLOCK = Symbol.for('highwater.queue.clock')

export interface WithTestClock {
  readonly [TEST_CLOCK]?: Clock
}

/**
 * Under this key `highwater/testing` passes the test cluster's seams to a replicated log or a
 * store.
 */
export const TEST_CLUSTER = Symbol.for('highwater.test.cluster')

export interface WithTestCluster<Seams> {
  readonly [TEST_CLUSTER]?: Seams & {
    /** If the cluster has no ports: the seams of a new process in its world. */
    readonly newIo?: () => Io
  }
}

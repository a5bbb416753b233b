import type { Clock } from '../../io/index.ts'

/**
 * Under this key `highwater/testing` puts a clock into the options of a queue or a replicated log, so that
 * a test's fake timers do not stop it. The symbol is registered, because each entry point has its own copy.
 */
export const TEST_CLOCK = Symbol.for('highwater.queue.clock')

export interface WithTestClock {
  readonly [TEST_CLOCK]?: Clock
}

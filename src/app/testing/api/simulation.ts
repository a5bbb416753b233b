/** The public types of `simulate`. */
import type { ClusterOptions, Duration, TestCluster } from './cluster.ts'

export interface SimulationOptions extends Omit<
  ClusterOptions,
  'transport' | 'port' | 'tls' | 'http' | 'schemaRegistry' | 'existing'
> {
  /** Decides all delays, elections and random numbers. From 0 to 2^32 - 1. */
  readonly seed: number
  /** The run fails after this much virtual time. Default: 10 minutes. */
  readonly limit?: Duration
}

/**
 * Virtual time. The timer functions can replace the global ones. `kafka.time.skip` moves `now()`,
 * but use `sleep` to let the program's own timers fire.
 */
export interface SimulationClock {
  /** Milliseconds since 1970. Every run starts on 1 January 2026. */
  readonly now: () => number
  readonly sleep: (duration: Duration) => Promise<void>
  readonly setTimeout: (callback: () => void, delayMs?: number) => number
  readonly setInterval: (callback: () => void, delayMs?: number) => number
  readonly clearTimeout: (id: number | undefined) => void
  readonly clearInterval: (id: number | undefined) => void
}

export interface Simulation {
  /** With `sasl`, use PLAIN: kafkajs computes SCRAM's keys on a real thread. */
  readonly kafka: TestCluster
  readonly clock: SimulationClock
  /** Like `Math.random`, but decided by the seed. */
  readonly random: () => number
}

export interface SimulationResult<T> {
  /** What the program returned. */
  readonly value: T
  /** A hash of all events. It is the same for the same seed, program and version of Highwater. */
  readonly trace: string
}

export interface BenchOptions {
  /** Apache Kafka runs beside. */
  readonly apache: boolean
  /** The libraries that the embedded log is compared with are installed and run beside. */
  readonly peers: boolean
  /** Leaves out the loads and servers that docs/benchmarks.md does not show. */
  readonly brief: boolean
  /** Folders of other, built checkouts to compare with. Their rows have the folder as a name. */
  readonly against: readonly string[]
  /** How many the case `idle` creates. */
  readonly idlePartitions: number
  /** How many processes spin beside the loads of the cases `overload` and `burst`. */
  readonly busyLoops: number
  readonly rounds: number
  /** Of one run of one load. Java's tools get a number of records in proportion to it. */
  readonly durationMs: number
}

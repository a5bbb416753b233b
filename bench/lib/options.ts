import type { Tuning } from '../calls/loads.ts'

export interface BenchOptions {
  /** Apache Kafka runs beside. */
  readonly apache: boolean
  /** The libraries that the embedded log and the queue are compared with are installed and run beside. */
  readonly peers: boolean
  /** Leaves out most floors, and the lesser loads of a case. */
  readonly brief: boolean
  /** Folders of other, built checkouts to compare with. Their rows have the folder as a name. */
  readonly against: readonly string[]
  /** How many the case `idle` creates. */
  readonly idlePartitions: number
  /** How many processes spin beside the loads of the cases `overload` and `burst`. */
  readonly busyLoops: number
  /** For the cases `day`, `limit`, `calls`, `clients`, `commands`, `queue` and `registry`: a regular expression for the whole name of a load. */
  readonly loads: string
  /** For the cases `limit` and `calls`: the sizes of their clusters. */
  readonly nodes: readonly number[]
  /** For the cases `limit` and `calls`: where the servers keep their data. */
  readonly disk: 'local' | 'volume'
  /** For the case `calls`: the settings of the clients and of Apache Kafka. */
  readonly tunings: readonly Tuning[]
  /** For the cases `day`, `limit` and `calls`: the longest warm-up of a server. */
  readonly warmUpMsMax: number
  readonly backlogBytes: number
  /** For the case `queue`: the backlog whose memory is measured. */
  readonly waitingJobs: number
  /** For the case `replicated`: the state that is opened. */
  readonly stateBytes: number
  /** For the case `registry`: the sizes of its registries. */
  readonly versionCounts: readonly number[]
  readonly rounds: number
  /** Of one run of one load. Java's tools get a number of records in proportion to it. */
  readonly durationMs: number
}

/** The loads that `--loads` chooses: those whose whole name matches the regular expression. */
export function chosen<L extends { readonly name: string }>(
  all: readonly L[],
  pattern: string,
): L[] {
  const loads = all.filter(({ name }) => new RegExp(`^(?:${pattern})$`).test(name))
  if (loads.length > 0) return loads
  const names = all.map(({ name }) => name).join(', ')
  throw new Error(`--loads ${pattern}: matches no load, there are ${names}`)
}

import type { Clock } from './clock.ts'
import type { Disk } from './disk.ts'
import type { Entropy } from './entropy.ts'
import type { Network } from './network.ts'
import type { Telemetry } from './telemetry.ts'

/** The five seams: a node's only access to the outside world. */
export interface Io {
  readonly clock: Clock
  readonly disk: Disk
  readonly network: Network
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  /** The container's memory limit, or the machine's memory. Absent if unknown. */
  readonly memoryBytesMax?: number
}

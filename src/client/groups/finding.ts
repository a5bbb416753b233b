/** The type that describes one cause of a group's lag, and the wording that all causes share. */
import { partitionName, someOf } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Holder } from '../transactions/holders.ts'
import type { PartitionPosition } from './commands.ts'
import type { Watch } from './watch.ts'

export type Cause =
  | 'no-members'
  | 'not-ready'
  | 'rebalance'
  | 'open-transaction'
  | 'pending-offsets'
  | 'standstill'
  | 'no-commits'
  | 'rare-commits'
  | 'no-offset'
  | 'unassigned'
  | 'different-subscriptions'
  | 'refused-member'
  | 'changing-members'
  | 'too-slow'
  | 'steady'
  | 'catching-up'
  | 'only-markers'
  | 'delayed-jobs'
  | 'long-jobs'
  | 'outbox-mark'

export interface Finding {
  readonly cause: Cause
  /** What was seen, to follow "Group x is 5 records behind: ". */
  readonly reason: string
  /** False if a healthy group can show the same for a moment, and the look was too short. */
  readonly isSettled: boolean
  /** Whole sentences: what it means, and what to do. */
  readonly advice: string
  readonly commands?: readonly string[]
  /** The record at which the group stands. */
  readonly place?: PartitionPosition
  /** Only if the members of a standstill keep leaving: how often they have. */
  readonly restarts?: number
  /** The transaction, if it is known which one it is. */
  readonly transaction?: Holder
  /** Offsets per second. */
  readonly rates?: { readonly in: number; readonly out: number }
}

/** What each cause is judged by. */
export interface Case {
  readonly watch: Watch
  /** How long something must last before it is a problem. */
  readonly patienceMs: number
  /** The options that select the cluster, for commands. */
  readonly connection: readonly string[]
}

export function figure(value: number): string {
  return String(value).replace(/\B(?=(\d{3})+$)/g, ',')
}

export function counted(count: number, noun: string): string {
  return `${figure(count)} ${noun}${count === 1 ? '' : 's'}`
}

export function namesOf(partitions: readonly TopicPartition[]): string {
  return someOf(partitions.map((it) => partitionName(it)))
}

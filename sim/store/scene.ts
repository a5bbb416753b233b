import type { SimProcess, World } from '#foundation/simulated'
import type { AnyStore, LogError, LogEvent } from '#libraries/embedded-log'
import type { StoreSettings } from '#libraries/store'
import { Violation } from '../violation.ts'
import type { Message } from './messages.ts'
import { Model } from './model.ts'
import type { StorePlan } from './profile.ts'
import type { Tables } from './tables.ts'

export type Store<Of = Tables> = AnyStore<Of> & { readonly log: { readonly start: number } }
export type Settings<Of = Tables> = StoreSettings<Of> & { onEvent: (event: LogEvent) => void }

/** How a program declares an outbox. */
export type Deploy = 'handles' | 'has no done' | 'only sends' | 'lacks it'

/** One call of `handle`. It is also the result that `done` gets. */
export interface Attempt {
  readonly message: Message
  readonly number: number
  readonly signal: AbortSignal
  readonly process: SimProcess
  outcome: 'running' | 'returned' | 'thrown'
  hasReachedDone?: boolean
}

/** What a handler does: it waits, with or without regard to its signal, and then returns or throws. */
export interface Conduct {
  readonly forMs: number
  readonly heedsSignal?: boolean
  readonly throws?: boolean
}

/** The opening of a store whose handler runs. */
export interface Holder {
  readonly process: SimProcess
  /** When its `close` ended. */
  readonly closedMs: number | null
}

/** What differs between the two logs. */
export interface Host {
  /** Several instances share the store, so one can lose an outbox. */
  readonly isShared: boolean
  open<Of>(process: SimProcess, settings: Settings<Of>): Promise<Store<Of>>
  /** True if the faults of this seed can cause that error. */
  explains(error: LogError): boolean
  /** Called when a transaction is confirmed. */
  onConfirmed(): void
  /** The disks have only so much room from now on. */
  limitDisks(freeBytes: number): void
  readonly count: (what: string) => void
}

/** What all programs of a seed share. It outlives their processes. */
export class StoreScene {
  readonly world: World
  readonly plan: StorePlan
  readonly host: Host
  readonly model: Model
  idCount = 0
  /** How many transactions the declared subscriber has handled, in any instance. */
  handledDepth = 0
  openingCount = 0
  /** The handlers of outboxes that may still run, in any instance. */
  readonly running = new Set<Attempt>()
  overdueCount = 0
  /** Once it is set, all programs are deployed so, and neither their handlers nor `done` fail by chance. */
  deploy: Deploy | null = null
  /** Lets a story decide what each handler does. */
  direct: ((holder: Holder) => Conduct) | null = null

  constructor(world: World, plan: StorePlan, host: Host) {
    this.world = world
    this.plan = plan
    this.host = host
    this.model = new Model(plan, host.count)
  }

  failing<T>(checks: () => T): T {
    return failing(this.world, checks)
  }
}

/** For checks in a function that the store calls, and whose errors it may drop. */
export function failing<T>(world: World, checks: () => T): T {
  try {
    return checks()
  } catch (error) {
    if (error instanceof Violation) world.fail(error)
    throw error
  }
}

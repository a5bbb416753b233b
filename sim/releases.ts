/**
 * Three versions of a state machine with different rules, for the embedded and the replicated
 * profile. It decides which one a program runs, and compares each result with every later replay.
 */
import type { Prng } from '#foundation/base'
import type { World } from '#foundation/simulated'
import type { MachineVersion } from '#libraries/embedded-log'
import { checkDamageKept, intact, spoil } from './spoiling.ts'
import type { Bug, Fragile } from './spoiling.ts'
import { Violation } from './violation.ts'

const LAST_VERSION = 3
const MODULUS = 1_000_003
const MIGRATE_FAILS = 'this state has no migration'

export interface State {
  /** Of all changes. */
  readonly ids: number[]
  /** It depends on each change, on the version that applied it, and on each migration. */
  balance: number
  /** In some seeds so long that a snapshot takes several turns of the event loop. */
  readonly padding: number[]
  /** Only in a seed whose rules have a bug. */
  fragile?: Fragile
}

export interface Change {
  readonly id: number
  readonly padding?: string
}

export interface Result {
  /** The change's place in `ids`. */
  readonly index: number
  readonly offset: number
  readonly version: number
  readonly balance: number
}

export interface Release extends MachineVersion<State, Change, Result> {
  readonly version: number
  readonly autoUpgrade: boolean
  readonly copyResults?: true
}

export interface ReleaseHooks {
  readonly onApply?: (change: Change, result: Result) => void
  readonly onMigrate?: () => void
  /** The results of its `apply` are neither kept nor compared. */
  readonly isUnconfirmed?: boolean
}

export class Releases {
  readonly #world: World
  readonly #prng: Prng
  /** After so many changes, versions 2 and 3 come out. */
  readonly #dates: readonly number[]
  readonly #padding: number[]
  readonly #bug: Bug | null
  #wasSpoiled = false
  /** By id: what `apply` has returned the first time. */
  readonly #results = new Map<number, Result>()
  /** By offset: the JSON of `[version, change]`, as `apply` has got it. */
  readonly applied = new Map<number, string>()
  /** A program has seen the log at this version. */
  versionMin = 1
  /** No program has asked for a later one. */
  #versionMax = 1

  constructor(world: World, changesPerVersionMax: number, bug: Bug | null = null) {
    this.#bug = bug
    const prng = (this.#prng = world.prng('releases'))
    const second = prng.int(0, changesPerVersionMax)
    this.#world = world
    this.#dates = [second, second + prng.int(0, changesPerVersionMax)]
    this.#padding = Array.from({ length: prng.chance(0.08) ? 13_000 : 0 }, () => 0)
  }

  get newest(): number {
    return 1 + this.#dates.filter((date) => date <= this.#results.size).length
  }

  /** A state was spoiled, and a program has seen the log at a later version. */
  get wasFixed(): boolean {
    return this.#wasSpoiled && this.versionMin > (this.#bug?.version ?? Infinity)
  }

  /** Mostly the newest version, and otherwise a rollback. Some have dropped `previous`. */
  draw(hooks: ReleaseHooks = {}): Release {
    const prng = this.#prng
    const version = prng.chance(0.25) ? prng.int(1, this.newest) : this.newest
    const oldest = prng.chance(0.15) ? prng.int(1, version) : 1
    const autoUpgrade = prng.chance(0.4)
    this.upgrading(autoUpgrade ? version : oldest)
    return {
      ...this.#rules(version, oldest, hooks),
      version,
      autoUpgrade,
      ...(version === 2 && { copyResults: true }),
    }
  }

  /** It may be ahead of all writers, and must not upgrade the log even so. */
  drawReadOnly(prng: Prng, hooks: ReleaseHooks): Release {
    const version = prng.int(prng.chance(0.2) ? 1 : this.newest, LAST_VERSION)
    return { ...this.#rules(version, 1, hooks), version, autoUpgrade: prng.chance(0.5) }
  }

  /** It has all versions, and leaves the log at its own. */
  forAnyLog(hooks: ReleaseHooks = {}): Release {
    return { ...this.#rules(LAST_VERSION, 1, hooks), version: LAST_VERSION, autoUpgrade: false }
  }

  upgrading(version: number): void {
    this.#versionMax = Math.max(this.#versionMax, version)
  }

  /** True if the release explains this message of an error or event. */
  explains({ version }: Release, message: string): boolean {
    if (message.includes('it was upgraded to version')) return version < this.#versionMax
    return message.endsWith(MIGRATE_FAILS) || message.endsWith('in the option previous')
  }

  /** For the result of a commit, of a reader, and of each call of `apply`. So all three are equal. */
  compare(id: number, result: Result): void {
    const [first, now] = [this.#results.get(id), result].map((it) => JSON.stringify(it))
    if (first !== now)
      throw new Violation('changed result', `change ${id} gave ${first}, and now ${now}`)
  }

  /** Checks a state, which may come from a snapshot. @param versionMin as it was before the call */
  read({ state, version }: { state: State; version: number }, versionMin = this.versionMin): void {
    if (version < versionMin || version > this.#versionMax) {
      throw new Violation('version', `it is ${version}, not ${versionMin} to ${this.#versionMax}`)
    }
    this.versionMin = Math.max(this.versionMin, version)
    this.checkState({ state, version })
  }

  /** Also for a copy that was migrated only in memory. */
  checkState({ state, version }: { state: State; version: number }): void {
    if (state.fragile) checkDamageKept(state.fragile)
    const last = this.#results.get(state.ids.at(-1) ?? -1)
    if (last === undefined) return
    let { balance } = last
    for (let next = last.version + 1; next <= version; next++) balance = migrated(balance, next)
    if (state.balance === balance) return
    throw new Violation(
      'changed result',
      `the balance after offset ${last.offset} is ${state.balance}, not ${balance}`,
    )
  }

  #rules(
    version: number,
    oldest: number,
    hooks: ReleaseHooks,
  ): MachineVersion<State, Change, Result> {
    const migrate = (state: State): State => {
      hooks.onMigrate?.()
      if (state.fragile) {
        checkDamageKept(state.fragile)
        state.fragile = intact()
      }
      state.balance = migrated(state.balance, version)
      if (state.ids.length % 4 === 3) throw new Error(MIGRATE_FAILS)
      return state
    }
    return {
      version,
      previous: version > oldest ? this.#rules(version - 1, oldest, hooks) : undefined,
      migrate: version > 1 ? migrate : undefined,
      initial: () => ({
        ids: [],
        balance: version,
        padding: this.#padding,
        ...(this.#bug && { fragile: intact() }),
      }),
      apply: (state, change, offset) => {
        const { id } = change
        // Each version accepts more than the one before.
        if (id % 4 < version) state.balance = (state.balance * (version + 1) + id) % MODULUS
        const result = { index: state.ids.push(id) - 1, offset, version, balance: state.balance }
        if (state.fragile && this.#bug?.version === version && id % 3 === 1) {
          spoil(state.fragile, this.#bug)
          this.#wasSpoiled = true
        }
        if (hooks.isUnconfirmed) return result
        if (!this.#results.has(id)) this.#results.set(id, result)
        this.applied.set(offset, JSON.stringify([version, change]))
        try {
          hooks.onApply?.(change, result)
          this.compare(id, result)
        } catch (violation) {
          // The machine would catch it.
          this.#world.fail(violation)
        }
        return result
      },
    }
  }
}

function migrated(balance: number, version: number): number {
  return (balance * 31 + version) % MODULUS
}

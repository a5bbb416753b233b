/** A declared subscriber and a projection, which are slow at times, and fail. Both check what they get. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { LogError } from '#libraries/embedded-log'
import type { StoredTransaction, Subscriber } from '#libraries/embedded-log'
import { check, checkEqual } from './checks.ts'
import type { Run } from './model.ts'
import type { Store, StoreScene } from './scene.ts'
import type { Tables } from './tables.ts'

/** True for a transaction that has only changed an outbox. Subscribers get it for its position. */
function isEmpty({ writes }: StoredTransaction<Tables>): boolean {
  return writes.length === 0
}

function runOf({ model }: StoreScene, stored: StoredTransaction<Tables>): Run {
  const run = model.run(stored.writes.find(({ table }) => table === 'meta')?.value)
  check(run.ending === 'write', 'discarded writes', `${run.number} ended with ${run.ending}`)
  model.seen(run)
  model.positioned(run.depth, stored.position)
  model.positioned(run.depth - 1, stored.previous)

  // The deletion of a row that was not there may be left out.
  const changesOf = (writes: (readonly [string, unknown])[]) =>
    writes
      .filter(([key, value]) => value !== undefined || run.base.rows.has(key))
      .sort(([a], [b]) => (a < b ? -1 : 1))
  const rows = stored.writes.filter(({ table }) => table !== 'meta')
  checkEqual(
    'delivery',
    changesOf(rows.map(({ key, value }) => [key, value])),
    changesOf([...run.writes]),
  )
  return run
}

async function maybeFail({ host }: StoreScene, clock: Clock, prng: Prng): Promise<void> {
  if (prng.chance(0.2)) await sleep(clock, prng.pick([1, 20, 200]))
  if (!prng.chance(0.03)) return
  host.count('handlers that failed')
  throw new Error('The receiver is down')
}

/**
 * For one opening of the store.
 *
 * @param mayJump true if the log may have dropped what only other instances have handled
 */
export function declaredSubscriber(
  scene: StoreScene,
  clock: Clock,
  prng: Prng,
  mayJump: boolean,
): Subscriber<Tables> {
  let nextDepth: number | undefined
  let isRunning = false
  return async (stored) => {
    if (isEmpty(stored)) return maybeFail(scene, clock, prng)
    const depth = scene.failing(() => {
      const { depth } = runOf(scene, stored)
      check(
        depth <= scene.handledDepth + 1,
        'skipped',
        `${depth} comes, and ${scene.handledDepth} are handled`,
      )
      nextDepth ??= depth
      const isInOrder = depth === nextDepth || (depth > nextDepth && mayJump)
      check(
        isInOrder && !isRunning,
        'order',
        `${depth} comes, and ${nextDepth} is not handled here`,
      )
      return depth
    })
    isRunning = true
    await maybeFail(scene, clock, prng).finally(() => (isRunning = false))
    nextDepth = depth + 1
    scene.handledDepth = Math.max(scene.handledDepth, depth)
    scene.host.count('deliveries')
  }
}

/** A database, which outlives the processes that write it. */
export class Projection {
  depth = -1
  readonly #scene: StoreScene
  readonly #name: string
  readonly #prng: Prng
  #position = ''

  constructor(scene: StoreScene, name: string) {
    this.#scene = scene
    this.#name = name
    this.#prng = scene.world.prng(`projection ${name}`)
  }

  /** Takes the steps of the guide. Resolves when it is subscribed. */
  async follow(store: Store, clock: Clock): Promise<void> {
    const { plan, model, host } = this.#scene
    const isAsked = plan.sharesProjection || this.#prng.chance(0.5)
    const apply: Subscriber<Tables> = async (stored, { signal }) => {
      await maybeFail(this.#scene, clock, this.#prng)
      signal.throwIfAborted()
      this.#scene.failing(() => this.#apply(stored))
      // The database has committed, and its answer gets lost.
      if (isAsked) await maybeFail(this.#scene, clock, this.#prng)
    }
    if (!plan.sharesProjection && this.#prng.chance(0.1)) this.#position = ''
    for (;;) {
      const position = this.#position
      try {
        await store.subscribe(this.#name, apply, {
          after: isAsked ? () => this.#position : position,
        })
        return host.count('projections that went on')
      } catch (error) {
        if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
        if (position !== this.#position) continue
        check(position === '', 'projection', error.message)
      }
      store.read((view) => {
        this.depth = model.read(view, 0).depth
        this.#position = view.position
      })
    }
  }

  #apply(stored: StoredTransaction<Tables>): void {
    const scene = this.#scene
    const depth = isEmpty(stored) ? this.depth : runOf(scene, stored).depth
    if (scene.plan.sharesProjection && depth <= this.depth && stored.previous !== this.#position)
      throw new Error('Another instance was first')
    checkEqual('projection', stored.previous, this.#position)
    if (isEmpty(stored)) scene.model.positioned(depth, stored.position)
    else checkEqual('projection', depth, this.depth + 1)
    this.depth = depth
    this.#position = stored.position
  }
}

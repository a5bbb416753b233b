/** Clients that send random requests to random nodes. Some race on all nodes at the same moment. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { RegistryClient } from './client.ts'
import { isChange, LEVELS } from './model.ts'
import type { Request, Shape } from './model.ts'
import type { RegistryProfile } from './profile.ts'

const OPEN_CHANGES_MAX = 5

export class Workload {
  readonly subjects: readonly string[]
  readonly #profile: RegistryProfile
  readonly #client: RegistryClient
  readonly #prng: Prng
  readonly #shapes: Shape[] = []
  #left: number

  constructor(profile: RegistryProfile, client: RegistryClient, prng: Prng) {
    this.#profile = profile
    this.#client = client
    this.#prng = prng
    this.#left = profile.operations
    this.subjects = Array.from({ length: profile.subjectCount }, (_, index) => `s${index}`)
  }

  get isDone(): boolean {
    return this.#left <= 0
  }

  async run(clock: Clock): Promise<void> {
    const { clients, thinkMs, registryIds } = this.#profile
    const prng = this.#prng
    // A client that keeps to one node goes on while others wait for a node that is cut off.
    const loop = async (homeId: number | undefined): Promise<void> => {
      while (!this.isDone) {
        const nodeId = homeId ?? prng.pick(registryIds)
        if (this.#client.reaches(nodeId)) {
          this.#left -= 1
          await (nodeId === homeId ? this.#operate(nodeId) : this.#roam(nodeId))
        }
        await sleep(clock, prng.float() * thinkMs)
      }
    }
    const homeIds = [...registryIds, ...Array.from({ length: clients }, () => undefined)]
    await Promise.all(homeIds.map(loop))
  }

  /** One that nobody has sent yet. Most agree with most others. */
  newShape(): Shape {
    const drawn = ['a', 'b'].flatMap((name) =>
      this.#prng.pick([[], [name], [`${name}?`], [`${name}?`]]),
    )
    const shape = [...drawn, `n${this.#shapes.length}?`].join(' ')
    this.#shapes.push(shape)
    return shape
  }

  async #roam(nodeId: number): Promise<void> {
    const { registryIds } = this.#profile
    const prng = this.#prng
    if (prng.chance(0.8)) {
      await this.#operate(nodeId)
      return this.#resolveNewest(prng.pick(registryIds))
    }
    const subject = prng.pick(this.subjects)
    const same = prng.chance(0.4) ? this.#drawChange() : null
    await Promise.all(registryIds.map((id) => this.#ask(id, subject, same ?? this.#drawChange())))
  }

  async #operate(nodeId: number): Promise<void> {
    const prng = this.#prng
    if (prng.chance(0.1)) return this.#resolveNewest(nodeId)
    const request = prng.chance(0.6) ? this.#drawChange() : this.#drawQuestion()
    await this.#ask(nodeId, prng.pick(this.subjects), request)
  }

  /** A subject with too many open changes is left alone. A new level elsewhere closes them. */
  #ask(nodeId: number, subject: string, request: Request): Promise<unknown> {
    const { history } = this.#client
    return isChange(request) && history.openChanges(subject) >= OPEN_CHANGES_MAX
      ? this.#client.ask(nodeId, `spare${history.calls.length}`, {
          kind: 'setLevel',
          level: 'NONE',
        })
      : this.#client.ask(nodeId, subject, request)
  }

  async #resolveNewest(nodeId: number): Promise<void> {
    const id = this.#client.ids.all.at(-1)
    if (id !== undefined) await this.#client.resolve(nodeId, id)
  }

  #drawChange(): Request {
    const prng = this.#prng
    if (prng.chance(0.5)) {
      return { kind: 'register', shape: prng.chance(0.7) ? this.newShape() : this.#oldShape() }
    }
    if (prng.chance(0.3)) return { kind: 'setLevel', level: prng.pick(LEVELS) }
    const version = prng.chance(0.5) && { version: prng.int(1, 5) }
    return { kind: 'delete', ...version, isPermanent: prng.chance(0.6) }
  }

  #drawQuestion(): Request {
    const prng = this.#prng
    if (prng.chance(0.6)) return { kind: 'list' }
    return prng.chance(0.3) ? { kind: 'getLevel' } : { kind: 'lookUp', shape: this.#oldShape() }
  }

  #oldShape(): Shape {
    return this.#shapes.length === 0 ? this.newShape() : this.#prng.pick(this.#shapes.slice(-8))
  }
}

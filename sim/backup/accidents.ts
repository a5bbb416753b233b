/**
 * What happens to the archive after the original cluster is gone. Other clusters with its id come one
 * after another: on empty disks, on snapshots of any earlier one, or as a clone beside the last.
 * Meanwhile objects of the archive are damaged. `lines.ts` judges what they all have written.
 */
import { present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import type { ArchiverReport } from '#kafka/http-reports'
import { createTopic } from '../cluster/transactions/requests.ts'
import { Violation } from '../violation.ts'
import { disksOf, Life } from './life.ts'
import type { Disks } from './life.ts'
import { Lines } from './lines.ts'
import type { Accident } from './profile.ts'
import type { Scene } from './scene.ts'
import type { Store } from './store.ts'

/** A life that has run to its end. */
interface Ended {
  readonly disks: Disks
  readonly lineId: string
}

export class Accidents {
  readonly #scene: Scene
  readonly #store: Store
  readonly #prng: Prng
  readonly #lines: Lines
  /** Of all clusters so far, while they ran and after their ends. */
  readonly #snapshots: Disks[] = []

  constructor(scene: Scene, store: Store) {
    this.#scene = scene
    this.#store = store
    this.#prng = scene.world.prng('accidents')
    this.#lines = new Lines(scene, store)
  }

  /** Takes snapshots of the original cluster: some time from now, and one at once if it is to end. */
  snapshotOriginal(afterMsMax: number): void {
    const { cluster, profile, world } = this.#scene
    if (profile.accidents.length === 0) return
    const take = () => void this.#snapshots.push(disksOf(cluster))
    if (afterMsMax === 0) take()
    else world.schedule(this.#prng.int(0, afterMsMax), 'a snapshot of all disks', take)
  }

  async run(): Promise<void> {
    let last: Ended | null = null
    for (const accident of this.#scene.profile.accidents) last = await this.#after(accident, last)
    await this.#lines.check()
  }

  async #after(accident: Accident, last: Ended | null): Promise<Ended> {
    const scene = this.#scene
    const prng = this.#prng
    scene.world.note(`nemesis: ${accident}`)
    scene.count(`${accident}s`)
    const latest = last?.disks ?? present(this.#snapshots.at(-1), 'the original has left its disks')
    const disks = {
      wipe: null,
      rollback: prng.pick(this.#snapshots),
      restart: latest,
      clone: latest,
    }
    // Behind the archiver's back, the new history may grow past the archived one.
    if (prng.chance(0.4)) this.#store.strike('storeAway')
    const life = await this.#begin(disks[accident])
    await this.#work(life)
    if (accident === 'clone') {
      const clone = await this.#begin(prng.pick(this.#snapshots.slice(-2)), life)
      await Promise.all([this.#work(life), this.#work(clone)])
      await this.#finish(clone)
    }
    const ended = await this.#finish(life)
    if (accident === 'restart' && last !== null && ended.lineId !== last.lineId) {
      throw new Violation(
        'needless line',
        `${life.name} has left ${last.lineId} for ${ended.lineId}`,
      )
    }
    return ended
  }

  /** @param neighbour runs on, in another network */
  async #begin(disks: Disks | null, neighbour?: Life): Promise<Life> {
    const life = new Life(this.#scene, this.#store)
    const machinesOf = ({ cluster }: Life) => cluster.nodes.map(({ machine }) => machine)
    if (neighbour) this.#scene.world.network.partition(machinesOf(life), machinesOf(neighbour))
    this.#lines.noteBeginning(life)
    await life.start(disks)
    return life
  }

  /** Writes records, and at times takes a snapshot, makes a topic, or loses a node. */
  async #work(life: Life): Promise<void> {
    const prng = this.#prng
    for (let left = prng.int(2, 6); left > 0; left--) {
      await life.write()
      await life.user.pause(0, this.#scene.profile.intervalMs)
      if (prng.chance(0.15)) await createTopic(life.user, `${life.name}-${prng.int(0, 999)}`, 1, {})
      if (prng.chance(0.05)) prng.pick(life.cluster.nodes).kill()
      if (!prng.chance(0.3)) continue
      this.#snapshots.push(disksOf(life.cluster, prng.pick(['files', 'files', 'device'] as const)))
    }
  }

  /** Damages the archive at times, waits until the status is good, and holds it to its word. */
  async #finish(life: Life): Promise<Ended> {
    const scene = this.#scene
    this.#store.heal()
    let report = await this.#goodReport(life, scene.wallMs)
    if (this.#prng.chance(0.5)) {
      await this.#store.damage(lineOf(report), present(report.point, 'it is good').id)
      if (this.#prng.chance(0.5)) await life.write()
      report = await this.#goodReport(life, scene.wallMs)
    }
    await this.#lines.checkStatus(life, lineOf(report), present(report.point, 'it is good').id)
    const disks = await life.end(this.#prng.pick(['stop', 'kill'] as const))
    this.#snapshots.push(disks)
    return { disks, lineId: lineOf(report) }
  }

  /** The first status without troubles that rests on a reading, and on a check, from after `sinceMs`. */
  async #goodReport(life: Life, sinceMs: number): Promise<ArchiverReport> {
    const scene = this.#scene
    let report: ArchiverReport | null = null
    await life.user.poller.retry(`a good status of ${life.name}`, async () => {
      const askedMs = scene.wallMs
      report = await life.report()
      if (report === null || report.point === null || report.troubles.length > 0) return false
      return Math.min(askedMs - report.ageMs, report.check?.checkedAtMs ?? -Infinity) > sinceMs
    })
    return present<ArchiverReport>(report, 'it was good')
  }
}

function lineOf({ line }: ArchiverReport): string {
  return present(line, 'an archiver with a point has a line').id
}

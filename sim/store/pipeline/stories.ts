/** Promises about topics that need an order of events. Each story begins with all applied and published. */
import type { SeekOptions } from '#libraries/store'
import type { Cluster } from '../../cluster/cluster.ts'
import { check } from '../checks.ts'
import type { Audit } from './audit.ts'
import type { Ending } from './ending.ts'
import type { Story } from './plan.ts'
import { BALLAST } from './tables.ts'
import { kindOf, OUTPUT_BATCH_BYTES } from './topics.ts'
import type { Topics } from './topics.ts'

interface Stage {
  readonly ending: Ending
  readonly topics: Topics
  readonly audit: Audit
  readonly cluster: Cluster
  readonly sleep: (delayMs: number) => Promise<void>
}

export const STORIES: Readonly<Record<Story, (stage: Stage) => Promise<void>>> = {
  /** The input loses records that the store has applied. It may grow again before the inbox sees that. */
  async lose(stage) {
    const { ending, topics, cluster } = stage
    const isAway = ending.prng.chance(0.5)
    if (isAway) await deploy(stage, false)
    if (isAway && ending.prng.chance(0.5)) await seek(stage, { to: 'end' })
    for (const { machine } of cluster.nodes) machine.powerCut(0)
    cluster.powerCut()
    for (let left = isAway ? 3 : 0; left > 0; left--) await topics.writeToEach()
    await deploy(stage, true)
  },

  /** Both topics are new. The outbox goes on, and the inbox waits for a seek. */
  async recreate(stage) {
    const { topics, audit } = stage
    audit.forgetInput()
    audit.forgetOutput()
    await topics.delete()
    await expectStop(stage, 'created again', async () => {
      await topics.create()
      await topics.writeToEach()
    })
  },

  async trim(stage) {
    const { topics, audit } = stage
    await deploy(stage, false)
    await topics.writeToEach()
    await audit.passOver()
    audit.forgetInput()
    await topics.trim()
    await topics.writeToEach()
    await expectStop(stage, 'were deleted', () => deploy(stage, true))
  },

  /** A program without the inbox seeks past records, to the end or to a time. */
  async skip(stage) {
    const { ending, topics, audit, sleep } = stage
    const { world } = ending.scene
    await deploy(stage, false)
    await topics.writeToEach()
    await audit.passOver()
    await sleep(10)
    const date = new Date(Math.floor(world.wallStartMs + world.nowMs))
    const isToEnd = ending.prng.chance(0.5)
    if (!isToEnd) await topics.writeToEach()
    await seek(stage, { to: isToEnd ? 'end' : date })
    await deploy(stage, true)
  },

  /** A record whose function throws holds up all that is later. Outside the order, it holds up only its partition. */
  async poison(stage) {
    const { ending, topics } = stage
    const { scene } = ending
    scene.isPoisonous = true
    scene.poisonedOffset = null
    // A write whose answer is lost is repeated, so its offset may not be that of the first poison.
    await topics.write(0, 'poison')
    await topics.write(0)
    await ending.until('a report of the poisoned record', () => {
      const text = `log.inbox.failed: Cannot apply offset ${scene.poisonedOffset} of partition 0`
      return scene.reports.some((it) => it.includes(text))
    })
    const other = await topics.write(1)
    const isApplied = (): boolean =>
      scene.model.applied.some((it) => it.partition === 1 && it.offset === other)
    if (scene.isOrdered) {
      await stage.sleep(1_000)
      await ending.transact(() => {})
      check(!isApplied(), 'time order', `1@${other} has overtaken a record that fails`)
    } else await ending.until('a partition beside one that fails', isApplied)
    scene.isPoisonous = false
  },

  /** A full store makes the inbox wait until `clear` makes room. */
  async fill(stage) {
    const { ending, topics } = stage
    const { applied } = ending.scene.model
    const [appliedCount, reportCount] = [applied.length, ending.scene.reports.length]
    const isApplied = (): boolean =>
      applied.slice(appliedCount).some((it) => kindOf(it) === 'large')
    await ending.transact(({ tx }) => tx.set('ballast', 'caller', BALLAST))
    await topics.write(0, 'large')
    await expectReport(stage, 'sizeBytesMax', reportCount)
    check(!isApplied(), 'size', 'a record has exceeded the limit')
    await ending.transact(({ tx }) => tx.clear('ballast', { prefix: 'caller' }))
    await ending.until('the large record', isApplied)
    await ending.transact(({ tx }) => tx.clear('ballast'))
  },

  /** The output refuses a message. It is named, and its discard lets the others go, each once. */
  async refuse(stage) {
    const { ending } = stage
    const paddings = ['', '', '.'.repeat(OUTPUT_BATCH_BYTES), '']
    await ending.transact((work) => {
      for (const padding of paddings) work.send('events', { key: 'ada', padding })
    })
    // An attempt whose answer was lost may have sent one too.
    const { model } = ending.scene
    for (const large of model.sent.filter((it) => it.padding && model.isOpen(it))) {
      await expectReport(stage, `log.outbox.failed: Cannot publish the message ${large.id}`, 0)
      await ending.poller.retry('a discard', () => ending.program.discard(large))
    }
  },
}

function deploy({ ending }: Stage, readsInput: boolean): Promise<void> {
  ending.scene.readsInput = readsInput
  return ending.until('a deploy')
}

function seek({ ending }: Stage, options: SeekOptions): Promise<void> {
  return ending.poller.retry('a seek', async () => (await ending.program.seek(options)) !== null)
}

/** @param firstIndex of the reports that count */
function expectReport({ ending }: Stage, text: string, firstIndex: number): Promise<void> {
  const { reports } = ending.scene
  return ending.until(`a report with '${text}'`, () =>
    reports.slice(firstIndex).some((it) => it.includes(text)),
  )
}

/** The inbox must name the cause and `seek`, and apply nothing before that. */
async function expectStop(stage: Stage, cause: string, harm: () => Promise<void>): Promise<void> {
  const { ending, sleep } = stage
  const { reports, model } = ending.scene
  const firstIndex = reports.length
  const isReport = (it: string): boolean =>
    it.startsWith('log.inbox.stopped') && it.includes(cause) && it.includes('seek')
  await harm()
  await ending.until(
    'the inbox to stop',
    () => model.applied.length > 0 || reports.slice(firstIndex).some(isReport),
  )
  await sleep(1_000)
  await ending.transact(() => {})
  check(model.applied.length === 0, 'not stopped', `the inbox goes on, despite '${cause}'`)
  // A seek that is repeated would go back over records.
  await deploy(stage, false)
  await seek(stage, { to: 'start', ids: 'same' })
  await deploy(stage, true)
}

/** Promises of outboxes that take seconds to show. Each story begins and ends with programs at rest. */
import { present } from '#foundation/base'
import type { Poller } from '../poller.ts'
import { check } from './checks.ts'
import { OUTBOXES } from './messages.ts'
import type { Story } from './profile.ts'
import type { Program } from './program.ts'
import type { Conduct, Deploy, Holder, StoreScene } from './scene.ts'

/** How soon another instance goes on. A holder that fails gives up the lease ever more rarely. */
const TAKEOVER_MS = { kill: 10_000, pause: 10_000, close: 1_000, fail: Infinity }
/** A minute, and the time between two of the store's checks. */
const REPORT_MS = 71_000

export async function playStory(
  story: Story,
  scene: StoreScene,
  programs: readonly Program[],
  poller: Poller,
): Promise<void> {
  const prng = scene.world.prng('story')
  const sender = prng.pick(programs)
  const outbox = prng.pick(OUTBOXES)
  const send = (): Promise<void> =>
    poller.retry('a transaction that sends', () =>
      sender.attempt({ ending: 'write', filler: story, sends: [outbox, outbox, outbox] }),
    )
  scene.world.note(`nemesis: ${story} in ${outbox}`)
  if (story === 'forget') await forgetHandler(scene, sender, poller, send)
  else await replaceHolder(story, scene, programs, poller, send)
  scene.host.count(`stories of ${story}`)
}

/** The instance that gets the first message is struck, and another must go on. */
async function replaceHolder(
  story: keyof typeof TAKEOVER_MS,
  scene: StoreScene,
  programs: readonly Program[],
  poller: Poller,
  send: () => Promise<void>,
): Promise<void> {
  const { world } = scene
  const prng = world.prng('takeover')
  // A paused holder wakes up with a result at hand, or with a handler that still runs.
  const forMs = { kill: 1, pause: prng.pick([1, 9_000]), close: 6_000, fail: 0 }[story]
  const seen: { holder?: Holder; struckMs?: number; replacedMs?: number } = {}
  const strike = ({ process }: Holder): void => {
    seen.struckMs = world.nowMs
    if (story === 'kill') process.kill()
    if (story === 'pause') process.freeze()
    if (story === 'close') programs.find((it) => it.process === process)?.reopen()
  }
  scene.direct = (opening): Conduct => {
    if (seen.holder === undefined) world.schedule(0, 'nemesis: strike', () => strike(opening))
    seen.holder ??= opening
    if (opening === seen.holder) return { forMs, throws: story === 'fail' }
    seen.replacedMs ??= world.nowMs
    return { forMs: prng.pick([0, 100]) }
  }
  // The sender may be the one that is struck, and then gets its answer late or never.
  const sending = send()
  if (story !== 'kill' && story !== 'pause') await sending
  await poller.until(`another holder after ${story}`, () => seen.replacedMs !== undefined)
  const holder = present(seen.holder, 'It was replaced')
  const sinceMs = story === 'close' ? holder.closedMs : seen.struckMs
  const tookMs = (seen.replacedMs ?? 0) - (sinceMs ?? Infinity)
  check(tookMs <= TAKEOVER_MS[story], 'takeover', `it comes ${tookMs} ms after ${story}`)
  scene.direct = null
  if (story === 'pause') holder.process.thaw()
  if (story !== 'kill') await sending
}

/** No instance has the handler, and the writer must say so. */
async function forgetHandler(
  scene: StoreScene,
  program: Program,
  poller: Poller,
  send: () => Promise<void>,
): Promise<void> {
  const { world, overdueCount } = scene
  const deploy = (wanted: Deploy): Promise<void> => {
    scene.deploy = wanted
    return poller.until(`a program that ${wanted}`, () => program.isResting)
  }
  await deploy('only sends')
  await send()
  await deploy(world.prng('forgotten handler').pick(['only sends', 'lacks it']))
  const endMs = world.nowMs + REPORT_MS
  await poller.until('a report', () => scene.overdueCount > overdueCount || world.nowMs > endMs)
  check(scene.overdueCount > overdueCount, 'report', 'none says that a message is overdue')
  await deploy('handles')
}

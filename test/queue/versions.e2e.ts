/** Versions of a state machine on a real broker, and beside the library of the last release. */
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, test } from 'vitest'
import type { TestContext } from 'vitest'

import * as embedded from '#libraries/embedded-log'
import { restoreLog, startBackup } from '#libraries/log-backup'
import * as replicated from '#libraries/replicated-log/package'
import { installCommit, LAST_RELEASE } from '../deploy/earlier-version.ts'
import { highwater } from '../harness/cli.ts'
import { required } from '../harness/install.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { SNAPSHOT_STORIES } from '../replicated-log/snapshot-suite.fixture.ts'
import {
  expectRefusal,
  payUpTo,
  ROLLING_STORIES,
  run,
  UNNAMED,
  V1,
  V2,
  VERSION_STORIES,
} from '../replicated-log/versions-suite.fixture.ts'
import type { VersionsSetup } from '../replicated-log/versions-suite.fixture.ts'
import { sharedBroker } from './scene.fixture.ts'

const ENTRIES = { embedded: 'embedded/index.ts', replicated: 'replicated/package/index.ts' }

interface Library {
  openStateMachine(name: string, options: object): ReturnType<VersionsSetup['open']>
  checkStateMachine(name: string, options: object): ReturnType<VersionsSetup['check']>
}

const sceneOf = sharedBroker()

async function released(commit: string, kind: keyof typeof ENTRIES): Promise<Library> {
  const [main = ''] = await required(installCommit(commit))
  const entry = join(main, '../..', ENTRIES[kind])
  const earlierEntry = join(main, '../../log', ENTRIES[kind])
  return createRequire(main)(existsSync(entry) ? entry : earlierEntry) as Library
}

/** A new log. `by` opens it with another library. */
function newLog(kind: keyof typeof ENTRIES, context: TestContext) {
  const scene = sceneOf(context)
  const brokers = scene.broker.bootstrap
  const name = kind === 'embedded' ? join(temporaryFolder('log'), 'shop') : `log-of-${scene.name}`
  const events: embedded.LogEvent[] = []
  const common = { ...(kind === 'replicated' && { brokers }), onEvent: events.push.bind(events) }
  const by = (library: Library): VersionsSetup => ({
    events,
    check: (options) => library.checkStateMachine(name, { ...common, ...options }),
    async open(options) {
      const machine = await library.openStateMachine(name, { ...common, ...options })
      context.onTestFinished(() => machine.close())
      return machine
    },
  })
  return { ...by({ embedded, replicated }[kind]), by, name, brokers }
}

describe('a replicated state machine', () => {
  for (const [title, story] of Object.entries({
    ...VERSION_STORIES,
    ...ROLLING_STORIES,
    ...SNAPSHOT_STORIES,
  })) {
    const tags = title in ROLLING_STORIES ? 'ci' : 'long'
    test(title, { tags }, (context) => story(newLog('replicated', context)))
  }
})

/** The last release that stored no fingerprint of a machine without a version. */
const RELEASE_0_7 = '8826f7e5'
const EDITED = { ...UNNAMED, apply: payUpTo(500) }

describe.each(['embedded', 'replicated'] as const)(
  'a machine without a version that 0.7 wrote, %s',
  { tags: 'ci' },
  (kind) => {
    const gaining = (...names: string[]) => ({
      ...UNNAMED,
      initial: () => ({ paid: [], ...Object.fromEntries(names.map((name) => [name, 0])) }),
    })

    test.for([
      ['the same rules', UNNAMED, [50], EDITED],
      ['an edited apply', EDITED, [50, 400], UNNAMED],
      ['a new field', gaining('tax'), [50], gaining('tax', 'tips')],
    ] as const)(
      'opens with %s, and is checked from then on',
      async ([, rules, paid, editedAgain], context) => {
        const log = newLog(kind, context)
        const old = log.by(await released(RELEASE_0_7, kind))
        await run(old, UNNAMED, 50, 'snapshot', 400)
        expect((await log.check(rules)).state).toEqual({ paid })
        const shop = await log.open(rules)
        expect(shop.state).toEqual({ paid })
        await expectRefusal(log.check(editedAgain), 'DIVERGED', /does not match/)
        await shop.close()
        await expectRefusal(log.open(editedAgain), 'DIVERGED', /does not match/)
        log.events.length = 0
        expect(await run(log, rules)).toEqual({ paid })
        expect(log.events.filter(({ level }) => level !== 'info')).toEqual([])
      },
    )
  },
)

describe('instances of the last release', { tags: 'ci' }, () => {
  test('commit, snapshot, read and upgrade beside new ones, and take over again', async (context) => {
    const log = newLog('replicated', context)
    const old = log.by(await released(LAST_RELEASE, 'replicated'))
    const options = { ...V2, autoUpgrade: false, snapshotBytes: 1_000 }
    await run(old, V1, 0)
    const [before, after] = [await old.open(options), await log.open(options)]
    const report = await log.open({ ...V2, readOnly: true })
    const [confirmed, read]: [number[], unknown[]] = [[0], []]
    await (await before.openReader('sql')).close()
    for (const [round, instance] of [before, after, report, before].entries()) {
      const commits = [before, after].map(async (writer, index) => {
        for (let count = 1; count <= 10; count++) {
          const cents = 20 * round + 10 * index + count
          if (await writer.commit(cents)) confirmed.push(cents)
        }
      })
      await Promise.all([...commits, round === 1 && after.upgrade()])
      const reader = await instance.openReader('sql')
      for await (const { offset, change } of reader.changes()) {
        read.push(change)
        reader.ack(offset)
      }
      await reader.close()
    }
    const { state } = before
    expect([state, read.length, new Set(read)]).toMatchObject([
      { paid: read },
      81,
      new Set(confirmed),
    ])
    await expect.poll(() => [after.state, report.state]).toEqual([state, state])
    for (const instance of [before, after, report]) await instance.close()
    const last = await old.open(V2)
    expect([last.state, last.log.start > 0, log.events]).toEqual([state, true, []])
  })

  test('run beside new ones without a version, and stop clearly at their upgrade', async (context) => {
    const log = newLog('replicated', context)
    const old = log.by(await released(LAST_RELEASE, 'replicated'))
    await run(old, UNNAMED, 0)
    const [before, after] = [await old.open(UNNAMED), await log.open(UNNAMED)]
    for (const [cents, instance] of [before, after, after, before].entries())
      await instance.commit(cents + 1).then(() => instance.snapshot())
    await after.commit(5)
    await after.close()
    for (const place of [old, log])
      expect(await run(place, UNNAMED)).toEqual({ paid: [0, 1, 2, 3, 4, 5] })
    expect(log.events).toEqual([])
    await run(log, V2)
    await expectRefusal(before.commit(6), 'OUTDATED', /version 2/)
  })

  test('take turns with new ones on a directory, and each reads while the other writes', async (context) => {
    const log = newLog('embedded', context)
    const old = log.by(await released(LAST_RELEASE, 'embedded'))
    const paid: number[] = []
    for (const [cents, rules] of [V1, V1, V1, V2, V2, V2].entries()) {
      const [writer, other] = cents % 2 === 0 ? [old, log] : [log, old]
      const shop = await writer.open(rules)
      await expect(other.open(rules)).rejects.toMatchObject({ code: 'LOCKED' })
      const reader = await shop.openReader('sql')
      await shop.snapshot()
      await shop.commit(cents)
      for await (const { offset, change } of reader.changes()) {
        paid.push(change as number)
        reader.ack(offset)
      }
      expect(await run(other, { ...rules, readOnly: true })).toMatchObject({ paid })
      await shop.close()
    }
    const warnings = log.events.filter(({ level }) => level !== 'info')
    expect([paid, warnings]).toEqual([[0, 1, 2, 3, 4, 5], []])
  })
})

test.for([
  ['embedded', '353b7be'],
  ['embedded', '2f6ef72'],
  ['embedded', 'bd6eeabc'],
  ['embedded', 'c93a9008'],
  ['embedded', 'b0ed1216'],
  ['replicated', 'b0ed1216'],
  ['embedded', '31dded0b'],
  ['replicated', '31dded0b'],
] as const)(
  'the %s log of commit %s opens, and is upgraded, moved and restored',
  { tags: 'long' },
  async ([kind, commit], context) => {
    const first = newLog(kind, context)
    const library = await released(commit, kind)
    if ('openStateMachine' in library)
      await run(first.by(library), UNNAMED, 50, 'snapshot', 300, 60)
    else {
      const log = await (library as typeof embedded).openLog(first.name)
      log.appendAll(['50', '300', '60'])
      await log.saveSnapshot({ offset: 1, data: Buffer.from('{"paid":[50]}') })
      await log.close()
    }
    expect(await run(first, V1)).toEqual({ paid: [50, 60] })
    await run(first, V2, 400)

    const move = async (...args: string[]) =>
      expect(await highwater(['log', 'move', ...args, '-b', first.brokers])).toMatchObject({
        code: 0,
      })
    const shared = kind === 'replicated' ? first : newLog('replicated', context)
    if (shared !== first) await move(first.name, '--to', shared.name)
    await run(shared, V2, 401)
    const [back, restored] = [newLog('embedded', context), newLog('embedded', context)]
    await move(back.name, '--from', shared.name)

    const url = pathToFileURL(temporaryFolder('backup')).href
    const shop = await embedded.openStateMachine(back.name, V2)
    await (await startBackup(shop.log, { url })).close()
    await shop.close()
    await restoreLog(restored.name, { url })
    await expectRefusal(restored.open(V1), 'OUTDATED', /version 2/)
    expect(await run(restored, V2)).toEqual({ paid: [50, 60, 400, 401], points: 2 })
  },
)

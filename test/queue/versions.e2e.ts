/** Versions of a state machine on a real broker, and beside the libraries of released commits. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { deserialize, serialize } from 'node:v8'
import { describe, expect, test } from 'vitest'
import type { TestContext } from 'vitest'

import { restoreLog, startBackup } from '../../src/archive/embedded/index.ts'
import * as embedded from '../../src/embedded/index.ts'
import * as replicated from '../../src/replicated/package/index.ts'
import { spoiledBy } from '../../src/replicated/mistakes-suite.fixture.ts'
import { SNAPSHOT_STORIES } from '../../src/replicated/snapshot-suite.fixture.ts'
import {
  expectRefusal,
  payUpTo,
  ROLLING_STORIES,
  run,
  UNNAMED,
  V1,
  V2,
  VERSION_STORIES,
} from '../../src/replicated/versions-suite.fixture.ts'
import type { Place } from '../../src/replicated/versions-suite.fixture.ts'
import { installCommit } from '../deploy/earlier-version.ts'
import { highwater } from '../harness/cli.ts'
import { required } from '../harness/install.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { sharedBroker } from './scene.fixture.ts'

const ENTRIES = { embedded: 'log/embedded/index.ts', replicated: 'replicated/package/index.ts' }

interface Library {
  openStateMachine(name: string, options: object): ReturnType<Place['open']>
  checkStateMachine(name: string, options: object): ReturnType<Place['check']>
}

const sceneOf = sharedBroker()

async function released(commit: string, kind: keyof typeof ENTRIES): Promise<Library> {
  const [main = ''] = await required(installCommit(commit))
  return createRequire(main)(join(main, '../..', ENTRIES[kind])) as Library
}

/** A new log. `by` opens it with another library. */
function newLog(kind: keyof typeof ENTRIES, context: TestContext) {
  const scene = sceneOf(context)
  const brokers = scene.broker.bootstrap
  const name = kind === 'embedded' ? join(temporaryFolder('log'), 'shop') : `log-of-${scene.name}`
  const events: embedded.LogEvent[] = []
  const common = { ...(kind === 'replicated' && { brokers }), onEvent: events.push.bind(events) }
  const by = (library: Library): Place => ({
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

test(
  'fce4ee0b and this release take turns on a directory with a backup',
  { tags: 'ci' },
  async (context) => {
    const log = newLog('embedded', context)
    const old = log.by(await released('fce4ee0b', 'embedded'))
    const [main = ''] = await required(installCommit('fce4ee0b'))
    const oldBackups = createRequire(main)(join(main, '../../archive/embedded/index.ts')) as {
      startBackup: typeof startBackup
    }
    const url = pathToFileURL(temporaryFolder('store')).href
    // Only the fingerprint tells that `apply` has removed the field.
    const upTo = (limit: number) => ({
      version: 1,
      initial: () => ({ paid: [], isNew: true }),
      apply: (state: { paid: number[]; isNew?: true }, cents: number) =>
        delete state.isNew && payUpTo(limit)(state, cents),
    })
    const archives: string[] = []
    for (const [cents, place] of [old, log, old, log, log].entries()) {
      const shop = await place.open(upTo(100))
      const start = place === old ? oldBackups.startBackup : startBackup
      const backup = await start(shop.log as embedded.Log, { url, onEvent() {} })
      await shop.snapshot()
      for (const change of [cents, 300]) await shop.commit(change)
      await backup.close()
      archives.push(backup.archive)
      await shop.close()
      await expectRefusal(log.open(upTo(500)), 'DIVERGED', /clean close/)
    }
    // The old release does not find the stamps, and so begins a line.
    const [first, archive] = [archives[0], `${archives[0]}.2`]
    expect(archives).toEqual([first, first, archive, archive, archive])
    const copy = newLog('embedded', context)
    await restoreLog(copy.name, { url, archive })
    expect(await run(copy, { ...upTo(100), acceptDifference: true })).toEqual({
      paid: [0, 1, 2, 3, 4],
    })
  },
)

describe('instances of 31dded0b', { tags: 'ci' }, () => {
  test('commit, snapshot, read and upgrade beside new ones, and take over again', async (context) => {
    const log = newLog('replicated', context)
    const old = log.by(await released('31dded0b', 'replicated'))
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

  test('take turns with new ones on a directory, and each reads while the other writes', async (context) => {
    const log = newLog('embedded', context)
    const old = log.by(await released('31dded0b', 'embedded'))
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

describe('the replicated library of 31dded0b', { tags: 'long' }, () => {
  const EDITED = { ...V1, apply: payUpTo(500) }

  test('ignores the fingerprints of running instances, and leaves those that a rollback needs', async (context) => {
    const log = newLog('replicated', context)
    const old = log.by(await released('31dded0b', 'replicated'))
    const [before, edited] = [await old.open(V1), await log.open(EDITED)]
    await edited.commit(300)
    const checked = () => log.check(V1).catch((error: unknown) => error)
    await expect
      .poll(checked, { timeout: 30_000, interval: 1000 })
      .toMatchObject({ code: 'DIVERGED' })
    expect([(await old.check(V1)).state, log.events]).toEqual([{ paid: [] }, []])
    await edited.close()
    await before.commit(5)
    await before.close()
    expect(await run(log, V1, 'snapshot')).toEqual({ paid: [5] })
    expect(await run(old, V1, 6, 'snapshot')).toEqual({ paid: [5, 6] })
  })

  test('follows an upgrade that mends its state, and takes over a reader', async (context) => {
    const log = newLog('replicated', context)
    const { v1, v2 } = spoiledBy(() => NaN)
    const old = log.by(await released('31dded0b', 'replicated'))
    await run(old, v1, 1)
    const waiting = await old.open({ ...v2, autoUpgrade: false })
    const reader = await (await log.open(v2)).openReader('sql')
    for await (const { offset } of reader.changes()) reader.ack(offset)
    await reader.close()
    await waiting.commit(1)
    expect([waiting.state, await waiting.readers()]).toMatchObject([{ north: 0 }, [{ offset: 2 }]])
  })
})

describe.each(['embedded', 'replicated'] as const)(
  'the %s library of b0ed1216',
  { tags: 'long' },
  (kind) => {
    const V8 = { encode: serialize, decode: deserialize }
    const FORMATS = { JSON: {}, 'node:v8': { changeFormat: V8, stateFormat: V8 } }
    const FAILED = { code: 'FAILED' }

    test.for(Object.entries(FORMATS))(
      'shares version 1 in %s, and fails after an upgrade, even with skip',
      async ([, formats], context) => {
        const log = newLog(kind, context)
        const old = log.by(await released('b0ed1216', kind))
        const v1 = { ...UNNAMED, ...formats }
        const v2 = { ...V2, ...formats, previous: v1 }
        await run(old, v1, 50, 300)
        await run(log, { ...v2, autoUpgrade: false }, 60, 'snapshot', 301)
        expect(await run(old, v1, 70)).toEqual({ paid: [50, 60, 70] })
        const running = kind === 'replicated' ? await old.open(v1) : null
        await run(log, v2, 400)
        if (running !== null) {
          await expect(running.commit(80)).rejects.toMatchObject(FAILED)
          await expect(running.snapshot()).rejects.toMatchObject(FAILED)
        }
        await expect(old.open(v1)).rejects.toMatchObject(FAILED)
        await expect(old.open({ ...v1, skip: [5, 6] })).rejects.toMatchObject(FAILED)
        expect(await run(log, v2)).toEqual({ paid: [50, 60, 70, 400], points: 1 })
      },
    )

    const LENIENT = {
      changeFormat: { encode: String, decode: Number },
      stateFormat: {
        encode: ({ paid }: { paid: number[] }) => paid.join(),
        decode: (bytes: Buffer) => ({ paid: String(bytes).match(/\d+/g)?.map(Number) ?? [] }),
      },
    }

    test.for(Object.entries(LENIENT))(
      'is not left to run on with a %s that decodes any bytes',
      async ([name, format], context) => {
        const log = newLog(kind, context)
        const old = log.by(await released('b0ed1216', kind))
        const v1 = { ...UNNAMED, [name]: format }
        const v2 = { ...V2, previous: v1 }
        await run(old, v1, 50)
        await run(log, v1, 60)
        if (kind === 'replicated' || name === 'stateFormat') {
          await expectRefusal(log.check(v2), 'INVALID', /decodes any bytes.*force/)
          await expectRefusal(log.open(v2), 'INVALID', /decodes any bytes.*force/)
          const shop = await log.open({ ...v2, autoUpgrade: false })
          await shop.upgrade({ force: true })
          await shop.close()
        }
        expect(await run(log, v2, 400)).toEqual({ paid: [50, 60, 400], points: 1 })
        if (name === 'changeFormat') await expect(old.open(v1)).rejects.toMatchObject(FAILED)
      },
    )
  },
)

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

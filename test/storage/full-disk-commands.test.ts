/**
 * The commands that say why a log grows, and free its disk.
 *
 * @module-tag ci
 */
import {
  chownSync,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nodeDisk } from '#foundation/io'
import * as embedded from '#libraries/embedded-log'
import { openStateMachine } from '#libraries/replicated-log/package'
import type { StateMachine } from '#libraries/replicated-log/package'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { freePortRange, temporaryFolder } from '../harness/processes.ts'
import { CLUSTER_ID } from '../harness/test-world.ts'
import { commitUntilFull, fillUp, onExt4, RULES, SALE, SHOP } from './full-disk.fixture.ts'

const QUIET = { onEvent() {} }

/** Resolves with all that it prints. */
async function run(line: string, code = 0): Promise<string> {
  const { stdout, stderr, ...result } = await highwater(line.split(' '))
  expect(result.code, stdout + stderr).toBe(code)
  return stdout + stderr
}

function filesOf(path: string): unknown {
  const names = readdirSync(path, { recursive: true, encoding: 'utf8' })
  return names.map((name) => [name, statSync(join(path, name)).mtimeMs])
}

function freeBytes(folder: string): number {
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize
}

test.for(['remove-reader @ forgotten', 'trim @'])(
  'a full directory is freed without its program, by log %s',
  (line, { skip }) =>
    onExt4(8, skip, async (folder) => {
      const path = join(folder, 'shop')
      const command = `log ${line.replace('@', path)}`
      const shop = await embedded.openStateMachine(path, { ...SHOP, ...QUIET })
      await shop.openReader('forgotten')
      await commitUntilFull(shop)
      const { sold } = shop.state
      expect(await run(`log describe ${path}`)).toContain(`log remove-reader ${path} forgotten`)
      expect(await run(command, 1)).toContain('Stop its program first')
      await shop.close()
      fillUp(nodeDisk, folder)

      const before = filesOf(path)
      expect(await run(`${command} --dry-run`)).toMatch(/^Would[^]*'forgotten'/)
      const plan = await run(`log trim ${path} --dry-run --format json`)
      chownSync(join(path, 'log-0'), 1234, 0)
      expect(await run(command, 1)).toContain('as its owner')
      chownSync(join(path, 'log-0'), 0, 0)
      expect(filesOf(path)).toEqual(before)

      await run(command)
      const { freedBytes } = JSON.parse(plan) as { freedBytes: number }
      await expect.poll(() => freeBytes(folder) / freedBytes).toBeCloseTo(1, 0.5)
      await using again = await embedded.openStateMachine(path, { ...SHOP, ...QUIET })
      expect(await again.commit(SALE)).toBe(sold + 1)
    }),
)

test('log trim goes no further than a whole snapshot, and creates no log', async () => {
  const path = join(temporaryFolder('trim'), 'shop')
  expect(await run(`log trim ${path}`, 1)).toContain('Cannot find an embedded log')
  expect(existsSync(path)).toBe(false)
  const shop = await embedded.openStateMachine(path, { ...SHOP, keepChangesMs: Infinity })
  await shop.commit('a')
  expect(await run(`log trim ${path} --force --dry-run`, 1)).toContain('it has no snapshot')
  for (const sale of 'bc') {
    await shop.snapshot()
    await shop.commit(sale)
  }
  await shop.close()
  expect(await run(`log remove-reader ${path} nobody`, 1)).toContain('Its readers: none')
  expect(await run(`log trim ${path} -o 2`, 1)).toContain('only the offsets before 1')
  expect(await run(`log trim ${path} -o 3 --force`, 1)).toContain('only the offsets before 2')
  writeFileSync(join(path, `snapshot-${'1'.padStart(20, '0')}`), 'damaged')
  expect(await run(`log trim ${path}`, 1)).toContain('no older snapshot')
  expect(await run(`log trim ${path} --force`)).toContain('Deleted 2 records')
  await using again = await embedded.openStateMachine(path, SHOP)
  expect(again.state.sold).toBe(3)
})

test('a full node is not healthy, and topic trim frees its log up to the older snapshot', ({
  skip,
}) =>
  onExt4(16, skip, async (folder) => {
    const node = await startInProcess({
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'log.dirs': join(folder, 'data'),
      'log.dir.reserve.bytes': '1048576',
    })
    try {
      const brokers = `127.0.0.1:${node.port('PLAINTEXT')}`
      const ask = (line: string, code = 0) => run(`${line} -b ${brokers}`, code)
      const options = { ...RULES, ...QUIET, brokers, keepChangesMs: Infinity }
      await using shop = await openStateMachine('shop', options)
      await shop.openReader('mailer')
      await ask('topic alter shop -s segment.bytes=1MiB')
      for (let count = 0; count < 80; count++) await shop.commit(SALE)
      await shop.snapshot()
      await shop.commit(SALE)
      await shop.snapshot()
      fillUp(nodeDisk, folder)

      expect(await ask('cluster health', 1)).toContain(`broker 1 is full: ${folder}/data`)
      expect(await ask('doctor', 1)).toMatch(/'mailer' holds back 80 changes[^]*keepChangesMs/)
      expect(await ask('topic trim shop -o 81 --execute', 1)).toContain('offsets before 80')
      const effects = /frees about 3(\.0)? MiB[^]*cuts off 1 reader: 'mailer'/
      expect(await ask('log trim shop --dry-run')).toMatch(effects)
      expect(await ask('topic trim shop -o 80 --execute')).toMatch(effects)
      expect(await shop.commit(SALE)).toBe(82)
      await ask('log remove-reader shop mailer')
      await ask('cluster health --wait 30s')
      await using again = await openStateMachine('shop', options)
      expect([again.state.sold, await again.readers()]).toEqual([82, []])
    } finally {
      await node.stop()
    }
  }))

test('log describe and doctor show failing snapshots until one succeeds', async () => {
  const node = await startInProcess({ listeners: 'PLAINTEXT://127.0.0.1:0' })
  onTestFinished(() => node.stop())
  const brokers = `127.0.0.1:${node.port('PLAINTEXT')}`
  const path = join(temporaryFolder('failing'), 'shop')
  const rules = {
    ...QUIET,
    version: 1,
    snapshotBytes: 1,
    initial: () => ({ balance: 0 }),
    apply: (state: { balance: number }, text: string) => void (state.balance = Number(text)),
  }
  await using local = await embedded.openStateMachine(path, rules)
  await using shared = await openStateMachine('shop', { ...rules, brokers })
  const lines = [`log describe ${path}`, 'log describe shop', 'doctor']
  const printed = async (line: string) =>
    (await highwater([...line.split(' '), '-b', brokers])).stdout
  for (const shop of [local, shared]) await shop.commit('ten')
  for (const line of lines) await expect.poll(() => printed(line)).toMatch(/last snapshot[^]*NaN/)
  const file = join(path, 'failed-snapshot.json')
  const note = nodeDisk.readFile(file)
  for (const shop of [local, shared]) await shop.commit('10').then(() => shop.snapshot())
  expect(existsSync(file)).toBe(false)
  // As Highwater 0.4 would leave it.
  writeFileSync(file, note)
  for (const line of lines) expect(await printed(line)).not.toContain('last snapshot')
})

test('a program that runs as root goes on in the blocks that ext4 keeps for root', ({ skip }) =>
  onExt4(
    8,
    skip,
    async (folder) => {
      const other = join(folder, 'other')
      writeFileSync(other, Buffer.alloc(1 << 20))
      await using log = await embedded.openLog(join(folder, 'log'), {
        ...QUIET,
        segmentBytes: 1 << 20,
        journalBytes: 0,
      })
      const fill = async (): Promise<void> => {
        await commitUntilFull(log)
        fillUp(nodeDisk, folder)
        // This takes from the reserve.
        await log.saveSnapshot({ offset: log.end, data: Buffer.alloc(30_000) })
      }
      await fill()
      await log.truncateBefore(20)
      expect(freeBytes(folder)).toBe(0)
      await log.commit(SALE)
      await fill()
      rmSync(other)
      await expect.poll(() => log.commit(SALE), { timeout: 20_000 }).toBeDefined()
    },
    { percentForRoot: 40 },
  ))

test('if a trim cannot free a full disk, the messages ask for space, and that ends it', ({
  skip,
}) =>
  onExt4(8, skip, async (folder) => {
    const [path, other] = [join(folder, 'shop'), join(folder, 'other')]
    writeFileSync(other, Buffer.alloc(1 << 20))
    const options = { ...RULES, ...QUIET, keepChangesMs: Infinity }
    await using shop = await embedded.openStateMachine(path, options)
    const refusal = String(await commitUntilFull(shop))
    const { sold } = shop.state
    for (const message of [refusal, await run(`log trim ${path} --dry-run`)])
      expect(message).toContain('remove other files or enlarge the disk')
    rmSync(other)
    await expect.poll(() => shop.commit(SALE), { timeout: 20_000 }).toBe(sold + 1)
  }))

test("no command moves or recovers a state machine's directory that lacks changes", async () => {
  const node = await startInProcess({ listeners: 'PLAINTEXT://127.0.0.1:0' })
  onTestFinished(() => node.stop())
  const folder = temporaryFolder('copy')
  const [path, away] = [join(folder, 'shop'), join(folder, 'away')]
  const segment = join(path, 'log-0', `${'0'.repeat(20)}.log`)
  const shop = await embedded.openStateMachine(path, SHOP)
  await shop.openReader('mailer')
  await shop.commit('a')
  await shop.snapshot()
  await shop.commit('b')
  await shop.close()
  renameSync(segment, away)
  const move = `move ${path} --to shop -b 127.0.0.1:${node.port('PLAINTEXT')}`
  for (const line of [move, `trim ${path} --force`, `remove-reader ${path} mailer`])
    expect(await run(`log ${line}`, 1)).toContain('acceptLossFrom: 1')
  renameSync(away, segment)
  await using again = await embedded.openStateMachine(path, SHOP)
  expect(again.state.sold).toBe(2)
})

type ReplicatedShop = StateMachine<object, string, number>

test.for<[string, (shop: ReplicatedShop, brokers: string) => Promise<unknown>]>([
  ['removeReader', (shop) => shop.removeReader('forgotten')],
  ['log remove-reader', (_, brokers) => run(`log remove-reader shop forgotten -b ${brokers}`)],
  ['log trim', (_, brokers) => run(`log trim shop -b ${brokers}`)],
  ['erase with force', (shop) => shop.erase({ force: true })],
  [
    'a lower keepChangesMs',
    async (_, brokers) =>
      (await openStateMachine('shop', { ...RULES, brokers, keepChangesMs: 0 })).close(),
  ],
])(
  'a node on a full ext4 takes commits again after %s',
  { tags: 'long' },
  ([name, takeWay], { skip }) =>
    onExt4(24, skip, async (folder) => {
      const node = await startInProcess({
        listeners: 'PLAINTEXT://127.0.0.1:0',
        'log.dirs': join(folder, 'data'),
        'log.dir.reserve.bytes': '1048576',
      })
      try {
        const brokers = `127.0.0.1:${node.port('PLAINTEXT')}`
        const options = { ...RULES, ...QUIET, brokers }
        const hasReader = name.includes('eader')
        await using shop = await openStateMachine('shop', {
          ...options,
          keepChangesMs: hasReader ? 0 : Infinity,
        })
        if (hasReader) await shop.openReader('forgotten')
        await run(`topic alter shop -s segment.bytes=1MiB -b ${brokers}`)
        await using impatient = await openStateMachine('shop', { ...options, timeoutMs: 5_000 })
        expect(String(await commitUntilFull(impatient))).toContain('highwater log describe')
        fillUp(nodeDisk, folder)
        const { sold } = impatient.state
        expect(shop.log.start).toBe(0)
        await takeWay(shop, brokers)
        expect(await shop.commit(SALE)).toBe(sold + 1)
        await using again = await openStateMachine('shop', options)
        expect(again.state.sold).toBe(sold + 1)
      } finally {
        await node.stop()
      }
    }),
)

test(
  'followers on a full ext4 take commits again after removeReader',
  { tags: 'long' },
  ({ skip }) =>
    onExt4(48, skip, async (folder) => {
      const port = await freePortRange(4)
      const start = (id: number) =>
        startInProcess(
          {
            'node.id': String(id),
            'process.roles': id === 1 ? 'broker,controller' : 'broker',
            listeners: `PLAINTEXT://127.0.0.1:${port + id}${id === 1 ? `,CONTROLLER://127.0.0.1:${port}` : ''}`,
            'controller.listener.names': 'CONTROLLER',
            'controller.quorum.voters': `1@127.0.0.1:${port}`,
            ...(id > 1 && {
              'log.dirs': join(folder, `${id}`),
              'log.dir.reserve.bytes': '1048576',
            }),
          },
          { clusterId: CLUSTER_ID },
        )
      const leader = await start(1)
      let followers = await Promise.all([2, 3].map(start))
      try {
        const brokers = `127.0.0.1:${port + 1}`
        await using shop = await openStateMachine('shop', { ...RULES, ...QUIET, brokers })
        await shop.openReader('forgotten')
        await run(`topic alter shop -s segment.bytes=1MiB -b ${brokers}`)
        // Node 1 then leads every partition, so no answer names a disk.
        for (const node of followers) await node.stop()
        followers = await Promise.all([2, 3].map(start))
        await run(`cluster health --wait 60s -b ${brokers}`)
        for (let count = 0; count < 100; count++) await shop.commit(SALE)
        await shop.snapshot()
        fillUp(nodeDisk, folder)
        expect(String(await commitUntilFull(shop))).toContain('highwater cluster health')
        expect(await run(`cluster health -b ${brokers}`, 1)).toContain('is full')
        expect(shop.log.start).toBe(0)
        await shop.removeReader('forgotten')
        expect(await shop.commit(SALE)).toBeGreaterThan(100)
      } finally {
        for (const node of [...followers, leader]) await node.stop()
      }
    }),
)

/** `highwater store`, and what `log describe` says of a store. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as embedded from '#libraries/embedded-log'
import type { AnyStore, Outbox } from '#libraries/embedded-log'
import { openStore } from '#libraries/replicated-log/package'
import { callHere, highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

type Tables = { accounts: { cents: number }; notes: unknown }
type Run = (line: string, ...more: string[]) => ReturnType<typeof highwater>

const OPTIONS = { tables: ['accounts', 'notes'] } as const
const ODD_KEYS = [
  '',
  '-',
  '<b>x</b>',
  'a\nb',
  'a\\nb',
  '\u001b[2J',
  '\u009b',
  '\u202eab',
  '\ud800',
  '東京 🍵',
]
/** What a terminal would obey. */
const CONTROL = /(?!\n)[\p{Cc}\u202e]/u

async function openWallet() {
  const path = join(temporaryFolder('store'), 'wallet')
  const store = await embedded.openStore<Tables>(path, OPTIONS)
  onTestFinished(() => store.close())
  const run: Run = (line, ...more) =>
    highwater([...line.split(' ').map((it) => (it === '@' ? path : it)), ...more])
  return { path, store, run }
}

async function checkCommands(store: AnyStore<Tables>, run: Run): Promise<void> {
  const jsonOf = async (line: string): Promise<unknown> =>
    JSON.parse((await run(`${line} --format json`)).stdout)
  await store.transact((tx) => {
    for (const name of ['bob', 'ada', 'adam']) tx.set('accounts', name, { cents: name.length })
  })
  await store.snapshot()
  await store.transact((tx) => tx.set('notes', 'long', 'x'.repeat(20_000)))

  const tables = /TABLE +ROWS +SIZE\naccounts +3 +235 B\nnotes +1 +19.6 KiB\n/
  const { stdout: described } = await run('log describe @')
  expect(described).toMatch(tables)
  expect(described).toContain('0 % of its sizeBytesMax of 256 MiB')
  expect(described).toContain('set notes "long" "xxx')
  expect((await run('store list @')).stdout).toMatch(tables)
  expect(await jsonOf('log describe @')).toMatchObject({ store: await jsonOf('store list @') })
  expect(await jsonOf('log describe @ --no-tables')).toMatchObject({ store: null })

  expect((await run('store get @ accounts ada')).stdout).toBe('{\n  "cents": 3\n}\n')
  const ada = { table: 'accounts', key: 'ada', value: { cents: 3 } }
  expect(await jsonOf('store get @ accounts ada')).toEqual(ada)
  expect(await run('store list @ accounts --prefix ad --limit 1')).toMatchObject({
    code: 0,
    stdout: 'KEY  VALUE\nada  {"cents":3}\n',
    stderr: expect.stringContaining('more rows follow ada') as string,
  })
  expect(await jsonOf('store list @ accounts --prefix ad --after ada --limit 1')).toEqual({
    rows: [{ key: 'adam', value: { cents: 4 } }],
    hasMore: false,
  })
  expect((await run('store list @ accounts --reverse --before bob')).stdout).toMatch(
    /^KEY.*\nadam .*\nada .*\n$/,
  )
  const lines = (await run('store export @')).stdout.trimEnd().split('\n')
  expect(lines.map((it) => (JSON.parse(it) as typeof ada).key).join()).toBe('ada,adam,bob,long')
  expect((await run('store export @ notes')).stdout).toBe(`${lines[3]}\n`)
}

test(
  'the commands show a store in a directory while its program runs, and change no file',
  { tags: 'ci' },
  async () => {
    const { path, store, run } = await openWallet()
    await checkCommands(store, run)
    await store.close()
    const files = () =>
      readdirSync(path, { recursive: true, encoding: 'utf8' }).map((name) => [
        name,
        statSync(join(path, name)).mtimeMs,
      ])
    const before = files()
    expect((await run('store export @')).stdout).toContain('"ada"')
    expect(files()).toEqual(before)
  },
)

test('the commands show a store on a cluster, until it moves away', { tags: 'ci' }, async () => {
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => kafka[Symbol.asyncDispose]())
  const store = await openStore<Tables>('wallet', { ...OPTIONS, brokers: [kafka.bootstrap] })
  const run: Run = (line) =>
    highwater([...line.replace('@', 'wallet').split(' '), '-b', kafka.bootstrap])
  await checkCommands(store, run)
  await store.close()
  expect((await run('store list walet')).stderr).toContain("Cannot find the replicated log 'walet'")

  expect((await run(`log move ${temporaryFolder('moved')}/wallet --from @`)).code).toBe(0)
  expect(await run('store export @')).toMatchObject({ code: 1, stdout: '' })
  expect((await run('log describe @')).code).toBe(0)
})

test('keys and values with markup, control characters and other scripts stay text, and JSON keeps them', async () => {
  const { store, run } = await openWallet()
  await store.transact((tx) => {
    for (const key of ODD_KEYS) tx.set('notes', key, { [key]: key })
  })
  const rows = store.read((view) => view.list('notes'))
  const { stdout: listed } = await run('store list @ notes')
  const keys = listed.split('\n').map((line) => line.split('  ')[0])
  expect(new Set(keys.slice(1, -1)).size).toBe(ODD_KEYS.length)
  expect(keys).toHaveLength(ODD_KEYS.length + 2)
  expect(listed).toContain('"東京 🍵"')

  const { stdout: exported } = await run('store export @')
  const lines = exported.trimEnd().split('\n')
  expect(lines.map((it): unknown => JSON.parse(it))).toEqual(
    rows.map((row) => ({ table: 'notes', ...row })),
  )
  const { stdout: asJson } = await run('store list @ notes --format json')
  expect(JSON.parse(asJson)).toEqual({ rows, hasMore: false })
  const { stdout: one } = await run('store get @ notes', '\u009b')
  expect(JSON.parse(one)).toEqual({ '\u009b': '\u009b' })
  const { stdout: described } = await run('log describe @')
  const { stderr } = await run('store get @', '\u001b[2J', '\u009b')
  expect(listed + exported + asJson + one + described + stderr).not.toMatch(CONTROL)
})

test('an outbox shows what waits, and stays listed when it is empty', async () => {
  const path = join(temporaryFolder('store'), 'shop')
  const run = (verb: string, ...args: string[]) => highwater([...verb.split(' '), path, ...args])
  const options = { tables: [], outboxes: { mails: {}, calls: {} } }
  const shop = await embedded.openStore<{ mails: Outbox<string>; calls: Outbox<null> }>(
    path,
    options,
  )
  const sentFromMs = Date.now()
  const id = await shop.transact((tx) => tx.send('mails', 'hello'))
  const discarded = await shop.transact((tx) => tx.send('calls', null))
  await shop.discard('calls', discarded)
  const [waiting] = shop.read((view) => view.list('mails'))
  await shop.close()

  const { stdout } = await run('log describe')
  expect(stdout).toContain('Tables: none has rows')
  const [, oldest = ''] = /\ncalls +0 +0 B +-\nmails +1 +\d+ B +(\S+)\n/.exec(stdout) ?? []
  expect(Date.parse(oldest)).toBeGreaterThanOrEqual(sentFromMs)
  expect(Date.parse(oldest)).toBeLessThanOrEqual(Date.now())
  expect(stdout).toContain(`Z  send mails ${id} "hello"\n`)
  expect(stdout).toContain(`Z  remove calls ${discarded}\n`)
  expect(JSON.parse((await run('store export')).stdout)).toEqual({ table: 'mails', ...waiting })
  expect((await run('store get', 'mails', id)).stdout).toBe('"hello"\n')
  expect(await run('store list', 'calls')).toMatchObject({
    stdout: 'KEY  SENT  VALUE\n',
    stderr: '',
  })
})

test('a missing row, table or store, and a wrong option, are each named', async () => {
  const { path, store, run } = await openWallet()
  await store.transact((tx) => tx.set('accounts', 'ada', { cents: 1 }))
  const outcomes = {
    'store get @ accounts bob': [1, "the table 'accounts' has no such key"],
    'store get @ acounts ada': [1, "the table 'acounts' has no rows. The store has accounts"],
    'store list @ acounts': [0, 'The store has accounts'],
    'store export @ acounts': [0, 'The store has accounts'],
    'store list @ --prefix a': [2, 'without a table'],
    'store list @ accounts --limit 10001': [2, 'allowed are 1 to 10000'],
  } as const
  for (const [line, [code, text]] of Object.entries(outcomes))
    expect(await run(line)).toMatchObject({ code, stderr: expect.stringContaining(text) as string })
  const { stdout } = await run('store get @ accounts bob --format json')
  expect(JSON.parse(stdout)).toMatchObject({ error: { code: 'NOT_FOUND' } })
  expect((await run('store export', `${path}2`)).stderr).toContain('it has no log')
})

test(
  'the commands load a store whose rows would not fit into their heap',
  { tags: 'ci' },
  async () => {
    const { path, store } = await openWallet()
    for (let index = 0; index < 80; index++)
      await store.transact((tx) => tx.set('notes', `${index}`, `€${'x'.repeat(900_000)}`))
    const env = { NODE_OPTIONS: '--max-old-space-size=96' }
    const found = await highwater(['store', 'get', path, 'notes', '79'], { env })
    expect([found.code, found.stdout.includes('€x')]).toEqual([0, true])
  },
)

test('a message with a key and a timed one are listed, exported and discarded', async () => {
  const path = join(temporaryFolder('store'), 'shop')
  const run = (verb: string, ...args: string[]) => highwater([...verb.split(' '), path, ...args])
  const options = { tables: [], outboxes: { mails: {} }, sizeBytesMax: 1024 * 1024 }
  const shop = await embedded.openStore<{ mails: Outbox<string> }>(path, options)
  const [keyed, plain, timed] = await shop.transact((tx) => [
    tx.send('mails', 'keyed', { key: 'ada' }),
    tx.send('mails', 'plain'),
    tx.send('mails', 'timed', { at: Date.UTC(2100, 0) }),
  ])
  await shop.close()
  const exported = async () =>
    (await run('store export')).stdout
      .split('\n')
      .flatMap((it): unknown => (it ? JSON.parse(it) : []))
  expect(await exported()).toMatchObject([
    { table: 'mails', id: keyed, messageKey: 'ada', value: 'keyed' },
    { table: 'mails', id: plain, value: 'plain' },
    { table: 'timers:mails', id: timed, dueMs: Date.UTC(2100, 0), value: 'timed' },
  ])
  expect((await run('log describe')).stdout).toMatch(
    /Timers:\n.*\nmails +1 +2100-[^]*send mails \w+ at 2100-/,
  )

  expect(await run('store discard', 'mails', keyed, '0'.repeat(32))).toMatchObject({ code: 1 })
  expect((await run('store discard', 'mails', timed, '--dry-run')).stdout).toContain(
    'is due at 2100-',
  )
  expect(await exported()).toHaveLength(3)
  expect((await run('store discard', 'mails', keyed, timed)).stdout).toContain(
    'Discarded 2 messages',
  )
  expect(await exported()).toMatchObject([{ id: plain }])
  expect((await run('store list')).stdout).toContain('sizeBytesMax of 1 MiB')
})

test(
  "the commands explain an outbox's group, and do not advise to delete it",
  { tags: 'ci' },
  async () => {
    const kafka = await startTestCluster({ brokers: 1 })
    onTestFinished(async () => kafka[Symbol.asyncDispose]())
    const run = (line: string) => callHere([...line.split(' '), '-b', kafka.bootstrap], {})
    await run('topic create out')
    await using store = await openStore<{ mails: Outbox<string> }>('billing', {
      brokers: [kafka.bootstrap],
      tables: [],
      outboxes: { mails: { topic: 'out' } },
    })
    await store.transact((tx) => tx.send('mails', 'a'))
    await expect.poll(() => store.read((view) => view.count('mails')), { timeout: WAIT_MS }).toBe(0)
    const { stderr } = await run('group describe billing:outbox:mails')
    expect(stderr).toMatch(/the outbox mails of store billing[^]*highwater store list billing/)
    expect(stderr).not.toMatch(/Start its consumers|group delete|group skip|next record/)
    for (const change of [
      'delete',
      'delete-offsets -t billing',
      'reset-offsets --to end --execute',
    ])
      expect(await run(`group ${change} billing:outbox:mails`), change).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/published twice.*--force/),
      })
    const forced = await run('group delete billing:outbox:mails --force --dry-run')
    expect(forced.stdout).toContain('twice')
  },
)

test(
  'an inbox that fails is shown and moved on, and a deletion names what waits',
  { tags: 'ci' },
  async () => {
    const kafka = await startTestCluster({ brokers: 1 })
    onTestFinished(async () => kafka[Symbol.asyncDispose]())
    const run = (line: string, stdin = '') =>
      callHere([...line.split(' '), '-b', kafka.bootstrap], { stdin })
    await run('topic create usage')
    await run('produce usage', 'a\nbad\nb\n')
    const store = await openStore<{ seen: number; mails: Outbox<string> }>('billing', {
      brokers: [kafka.bootstrap],
      tables: ['seen'],
      outboxes: { mails: {} },
      inboxes: {
        usage(tx, { value }) {
          if (String(value) === 'bad') throw new Error('no such meter')
          tx.send('mails', String(value))
        },
      },
      onEvent() {},
    })
    onTestFinished(() => store.close())
    const listed = async () => (await run('store list billing')).stdout
    await expect
      .poll(listed, { timeout: WAIT_MS })
      .toMatch(/usage +2 +\d{4}-[^]*inbox usage .*no such meter/)
    expect((await run('log list')).stdout).toMatch(/^billing .* store$/m)

    const seek = (flags: string) => run(`store seek billing usage ${flags}`)
    expect((await seek('-p 0 --to 2 --dry-run')).stdout).toContain(
      'from 1: up to 1 record would be passed over',
    )
    expect((await seek('-p 0 --to 9')).stderr).toContain('has the offsets 0 to 3')
    expect((await seek('--to 2')).code).toBe(2)
    expect((await run('store seek billing other --to end')).stderr).toContain('Its inboxes: usage')
    expect((await seek('-p 0 --to 2')).stdout).toContain('goes on at offset 2')
    await expect.poll(listed, { timeout: WAIT_MS }).toMatch(/mails +2 [^]*usage +0 +-\n$/)

    const { stdout } = await run('log delete billing --dry-run')
    expect(stdout).toContain("Would delete 2 messages in the outbox 'mails'")
    expect(stdout).toContain("the positions of its inbox 'usage'")
    const id = /-([0-9a-f]{32})/.exec((await run('store list billing mails')).stdout)?.[1]
    expect((await run(`store discard billing mails ${id}`)).code).toBe(0)
    expect(await listed()).toMatch(/mails +1 /)

    for (const flags of ['--to start', '--to start --dry-run'])
      expect(await seek(flags)).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('--ids same') as string,
      })
    expect((await seek('-p 0 --to 2 --ids new')).code).toBe(0)
    await expect.poll(listed, { timeout: WAIT_MS }).toMatch(/mails +2 /)
    const mailIds = (await run('store list billing mails')).stdout.match(/-[0-9a-f]{32}/g)
    expect(new Set(mailIds).size).toBe(2)

    await store.close()
    expect((await seek('--to none -p 0')).code).toBe(2)
    await seek('--to none --dry-run')
    expect(await listed()).toContain('usage')
    expect((await seek('--to none')).code).toBe(0)
    expect(await listed()).not.toContain('usage')
    expect((await seek('--to end')).stdout).toContain('goes on at offset 3')
    expect(await listed()).toContain('usage')

    await run('topic delete usage')
    await run('topic create usage')
    expect((await seek('--to start --ids same --dry-run')).stdout).toMatch(
      /restored.*3 records would count again/,
    )
  },
)

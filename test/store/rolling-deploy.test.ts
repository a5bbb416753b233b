/**
 * Three instances of a replicated store go from the last release to this version one by one, and back,
 * while all of them move money. Snapshots are frequent, so each version loads and compares those of
 * the other.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import * as current from '#libraries/replicated-log/package'
import { installCommit, LAST_RELEASE } from '../deploy/earlier-version.ts'
import { byDepth } from '../harness/depth.ts'
import { required } from '../harness/install.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const TRANSFERS_PER_STEP = byDepth(60, 60, 1000)
const CALLERS = 4
/** Keys that need escapes, and that UTF-8 and UTF-16 sort differently. */
const ACCOUNTS = ['ada', 'Zoë', '"bob"', '\uffff', '😀', '\ud800', 'a\nb']

type Release = typeof current
type Tables = { cents: number; receipts: string }
type Wallet = current.Store<Tables>

function transfer(wallet: Wallet, number: number): Promise<number> {
  const [from = '', to = ''] = [number, 3 * number + 1].map((it) => ACCOUNTS[it % ACCOUNTS.length])
  return wallet.transact(
    (tx) => {
      tx.set('cents', from, (tx.get('cents', from) ?? 0) - number)
      tx.set('cents', to, (tx.get('cents', to) ?? 0) + number)
      tx.set('receipts', String(number), `“${from}” to “${to}”`.padEnd(200))
      return tx.get('cents', to) ?? 0
    },
    { id: String(number), request: null },
  )
}

test('a rolling deploy from the last release under load, and back, loses and repeats nothing', async () => {
  const [main = ''] = await required(installCommit(LAST_RELEASE))
  const entry = pathToFileURL(join(main, '../../replicated/package/index.ts'))
  const earlier = (await import(entry.href)) as Release
  await using kafka = await startTestCluster({ brokers: 1 })
  const problems: string[] = []
  const open = (release: Release): Promise<Wallet> =>
    release.openStore<Tables>('wallet', {
      brokers: kafka.bootstrap,
      tables: ['cents', 'receipts'],
      snapshotBytes: 8192,
      onEvent({ level, event, message }) {
        // An instance only warns of a snapshot that it cannot read, and loads an older one.
        if (level === 'error' || event.startsWith('log.snapshot.')) problems.push(message)
      },
    })

  const answers = new Map<number, number>()
  let nextNumber = 0
  async function start(release: Release) {
    const wallet = await open(release)
    const instance = { isStopping: false, doneCount: 0, wallet }
    const callers = Array.from({ length: CALLERS }, async () => {
      for (; !instance.isStopping && nextNumber < 1_000_000; instance.doneCount++) {
        const number = nextNumber++
        answers.set(number, await transfer(wallet, number))
      }
    }).map((caller) => caller.catch((error: unknown) => problems.push(String(error))))
    const stop = async (): Promise<void> => {
      instance.isStopping = true
      await Promise.all(callers)
      await wallet.close()
    }
    return Object.assign(instance, { stop })
  }

  const instances = [await start(earlier), await start(earlier), await start(earlier)]
  try {
    for (const release of [current, earlier]) {
      for (const [index, old] of instances.entries()) {
        await old.stop()
        const instance = (instances[index] = await start(release))
        await expect
          .poll(() => problems.length > 0 || instance.doneCount > TRANSFERS_PER_STEP)
          .toBe(true)
        // The next instance starts from this one's snapshot.
        await instance.wallet.snapshot()
        expect(problems).toEqual([])
      }
    }
  } finally {
    for (const instance of instances) await instance.stop()
  }

  const balances = new Map<string, number>()
  for (const number of answers.keys()) {
    for (const [index, cents] of [
      [number, -number],
      [3 * number + 1, number],
    ] as const) {
      const account = ACCOUNTS[index % ACCOUNTS.length] ?? ''
      balances.set(account, (balances.get(account) ?? 0) + cents)
    }
  }
  for (const release of [current, earlier]) {
    await using wallet = await open(release)
    expect(await Promise.all([...answers.keys()].map((it) => transfer(wallet, it)))).toEqual([
      ...answers.values(),
    ])
    expect(wallet.read((view) => ACCOUNTS.map((it) => view.get('cents', it)))).toEqual(
      ACCOUNTS.map((it) => balances.get(it)),
    )
    expect(wallet.stats()).toMatchObject({
      rowCount: ACCOUNTS.length + nextNumber,
      idCount: nextNumber,
    })
    // The second is at the same offset as the first, and so is compared with it.
    await wallet.snapshot()
    expect(wallet.log.start).toBeGreaterThan(0)
  }
  expect(problems).toEqual([])
})

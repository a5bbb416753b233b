/**
 * A store and the state machines of earlier releases refuse each other's logs, and leave them whole.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, onTestFinished, test } from 'vitest'

import * as embedded from '../../src/embedded/index.ts'
import * as replicated from '../../src/replicated/package/index.ts'
import { highwater } from '../harness/cli.ts'
import { required } from '../harness/install.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { Bank, pay } from '../store/wallet.fixture.ts'
import type { Wallet } from '../store/wallet.fixture.ts'
import { installCommit } from './earlier-version.ts'

const RELEASES = { '0.3': 'b0ed1216', '0.4': '31dded0b', '0.5': 'fce4ee0b' }
const ROOMS = ['log/embedded', 'replicated/package']

/** These take any change and any state, so only Highwater can refuse. */
const RULES = {
  initial: () => ({ count: 0 }),
  apply: (state: { count: number }) => ++state.count,
  onEvent() {},
}

const AGES: Record<string, (wallet: Wallet) => Promise<unknown>> = {
  new: () => Promise.resolve(),
  used: (wallet) => pay(wallet, 'a'),
  erased: (wallet) => pay(wallet, 'a').then(() => wallet.erase()),
}

const cases = Object.entries(RELEASES).flatMap(([release, commit]) =>
  ROOMS.map((room) => ({ release, commit, room })),
)

describe.for(cases)('$room of $release', ({ commit, room }) => {
  async function setUp() {
    const [main = ''] = await required(installCommit(commit))
    const old = (await import(
      pathToFileURL(join(main, '../..', room, 'index.ts')).href
    )) as typeof embedded
    const kafka = room === 'log/embedded' ? null : await startTestCluster({ brokers: 1 })
    onTestFinished(async () => kafka?.[Symbol.asyncDispose]())
    const cluster = kafka && { brokers: kafka.bootstrap }
    const name = kafka ? 'wallet' : join(temporaryFolder('old-machine'), 'wallet')
    const { settings } = new Bank()
    return {
      openMachine: () => old.openStateMachine(name, { ...RULES, ...cluster }),
      openStore: (): Promise<Wallet> =>
        cluster
          ? replicated.openStore(name, { ...settings, ...cluster })
          : embedded.openStore(name, settings),
      describe: () =>
        highwater([
          'log',
          'describe',
          name,
          '--format',
          'json',
          ...(kafka ? ['-b', kafka.bootstrap] : []),
        ]),
    }
  }

  test.for(Object.entries(AGES))('its machine refuses a store that is %s', async ([, use]) => {
    const { openMachine, openStore, describe } = await setUp()
    await using first = await openStore()
    await use(first)
    await first.close()
    await expect(openMachine()).rejects.toMatchObject({
      name: 'LogError',
      code: commit === RELEASES['0.3'] ? 'FAILED' : 'OUTDATED',
    })
    await using second = await openStore()
    expect(second.stats().rowCount).toBe(use === AGES['new'] ? 0 : 1)
    expect([await pay(second, 'a'), await pay(second, 'b')]).toEqual([99, 98])
    expect(JSON.parse((await describe()).stdout)).toMatchObject({ state: 'ok' })
  })

  test.for([0, 2])('a store refuses the log of its machine with %i snapshots', async (count) => {
    const { openMachine, openStore } = await setUp()
    await using first = await openMachine()
    for (let index = 0; index < 2; index++) {
      await first.commit([])
      if (index < count) await first.snapshot()
    }
    await first.close()
    await expect(openStore()).rejects.toMatchObject({ code: 'UNSUITABLE' })
    await using second = await openMachine()
    expect(await second.commit([])).toBe(3)
  })
})

/**
 * `openLog` does not write into the directory of a state machine or a store.
 *
 * @module-tag ci
 */
import { mkdirSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { restoreLog, startBackup } from '#libraries/log-backup'
import { codeOf, path, withLogs } from './embedded-logs.fixture.ts'
import { openLog, openStateMachine, openStore } from './index.ts'

withLogs()

const OWNERS = {
  'a state machine': async (at: string) => {
    const machine = await openStateMachine(at, { initial: () => ({}), apply() {} })
    await machine.commit(1)
    return machine
  },
  'a store': async (at: string) => {
    const store = await openStore(at, { tables: ['rows'] })
    await store.transact((tx) => tx.set('rows', 'a', 1))
    return store
  },
}

test.for(Object.entries(OWNERS))(
  'openLog only reads the directory of %s, also after a restore',
  async ([, open]) => {
    mkdirSync(`${path}/backups`)
    const { href: url } = pathToFileURL(`${path}/backups`)
    const owner = await open(`${path}/log`)
    const { end } = owner.log
    await (await startBackup(owner.log, { url })).close()
    await owner.close()
    await restoreLog(`${path}/restored`, { url })
    for (const at of [`${path}/log`, `${path}/restored`]) {
      expect(await codeOf(() => openLog(at))).toBe('UNSUITABLE')
      expect((await openLog(at, { readOnly: true })).end).toBe(end)
      await (await open(at)).close()
    }
  },
)

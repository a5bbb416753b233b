/**
 * A store and the state machine of an earlier release refuse each other's logs.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'

import * as embedded from '../../src/log/embedded/index.ts'
import * as replicated from '../../src/replicated/package/index.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { required } from '../harness/install.ts'
import { runOk, temporaryFolder } from '../harness/processes.ts'
import { installCommit } from './earlier-version.ts'

/** Its rules take any change. */
const COUNTER = `
const [url, name, brokers] = process.argv.slice(1)
const { openStateMachine } = await import(url)
const rules = { initial: () => ({ count: 0 }), apply: (state) => ++state.count, onEvent() {} }
const machine = await openStateMachine(name, { ...rules, ...(brokers && { brokers }) }).catch((error) => console.log(error.code))
if (machine) console.log(String(await machine.commit({})))
await machine?.close()`

test.each([
  ['0.3', 'b0ed1216', 'FAILED'],
  ['0.4', '31dded0b', 'OUTDATED'],
  ['0.5', 'fce4ee0b', 'OUTDATED'],
])('a store and a machine of %s leave the log of the other alone', async (_, commit, code) => {
  const [earlier = ''] = await required(installCommit(commit))
  const node = await HighwaterNode.create({})
  await node.start()
  onTestFinished(() => node.kill())
  const options = { tables: ['t'], onEvent() {} }
  for (const brokers of ['', node.bootstrap]) {
    const prefix = brokers ? '' : `${temporaryFolder('logs')}/`
    const room = brokers ? 'replicated/package' : 'log/embedded'
    const { href } = pathToFileURL(join(earlier, '..', '..', room, 'index.ts'))
    const count = async (name: string): Promise<string> => {
      const args = ['--input-type=module', '--eval', COUNTER, href, prefix + name, brokers]
      return (await runOk(process.execPath, args)).stdout.trim()
    }
    const open = (name: string): Promise<embedded.AnyStore<Record<string, unknown>>> =>
      brokers
        ? replicated.openStore(name, { ...options, brokers })
        : embedded.openStore(prefix + name, options)

    expect(await count('machine')).toBe('1')
    await expect(open('machine')).rejects.toMatchObject({ code: 'UNSUITABLE' })
    expect(await count('machine')).toBe('2')

    let store = await open('store')
    await store.transact((tx) => tx.set('t', 'a', 1))
    await store.close()
    expect(await count('store')).toBe(code)
    store = await open('store')
    expect(store.read((view) => view.get('t', 'a'))).toBe(1)
    await store.close()
  }
})

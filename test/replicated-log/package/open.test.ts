import { expect, onTestFinished, test } from 'vitest'
import { openLog, openStateMachine } from '#libraries/replicated-log/package'
import { startCluster } from '#app/testing'
import { failureOf } from '../log-world.fixture.ts'

/** The signal has fired, so nothing connects. */
const options = { brokers: '127.0.0.1:9092', signal: AbortSignal.abort() }

test.each([
  ['a/b', options, 'its name'],
  ['log', {}, 'brokers is missing'],
  ['log', { ...options, exclusive: 'yes' }, 'exclusive must be a boolean'],
  ['log', { ...options, readOnly: 'yes' }, 'readOnly must be a boolean'],
  ['log', { ...options, compression: 'zip' }, 'compression must be'],
  ['log', { ...options, properties: { 'sasl.username': 'a' } }, 'it has no effect'],
])('openLog refuses a wrong name or option, and says which: %s %j', async (name, given, text) => {
  const { code, message } = await failureOf(openLog(name, given as never))
  expect([code, message]).toEqual(['INVALID', expect.stringContaining(text)])
})

test('openLog takes an option that tunes the embedded log, and refuses one that would delete', async () => {
  const open = (more: object) => failureOf(openLog('log', { ...options, ...more }))
  expect((await open({ segmentBytes: 1024 })).code).toBe('ABORTED')
  expect((await open({ retentionMs: 1 })).message).toContain("no option 'retentionMs'")
})

test('a reader without rules checks its options, and refuses those that need rules', async () => {
  const open = (more: object) =>
    failureOf(
      openStateMachine('log', {
        ...options,
        readOnly: true,
        ...more,
      }),
    )
  expect((await open({ skip: 3 })).message).toContain('skip must be')
  expect((await open({ changeFormat: {} })).message).toContain('changeFormat must be')
  expect((await open({ keepChangesMs: 1 })).message).toContain("no option 'keepChangesMs'")
})

test(
  'two copies sell exactly the stock on a test cluster with logins and TLS',
  { tags: 'ci' },
  async () => {
    const kafka = await startCluster({ brokers: 3, sasl: true, tls: true })
    onTestFinished(() => kafka[Symbol.asyncDispose]())
    const open = () =>
      openStateMachine('shop', {
        ...kafka.settingsFor('log'),
        initial: () => ({ stock: 25 }),
        apply: (state, _buyer: number) => state.stock > 0 && --state.stock >= 0,
      })
    const [first, second] = [await open(), await open()]
    for (const copy of [first, second]) onTestFinished(() => copy[Symbol.asyncDispose]())
    const buy = (count: number) =>
      Promise.all(Array.from({ length: count }, (_, n) => (n % 2 ? first : second).commit(n)))
    const before = await buy(10)
    await kafka.broker(1).kill()
    expect([...before, ...(await buy(30))].filter(Boolean)).toHaveLength(25)
  },
)

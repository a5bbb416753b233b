import { afterEach, expect, it, vi } from 'vitest'
import type { LogEvent } from './index.ts'
import { open, path, withLogs } from './embedded-logs.fixture.ts'

withLogs()
afterEach(() => {
  vi.unstubAllGlobals()
})

/** Returns the warnings that the process emits from now on. */
function pretend(platform: string, versions: Record<string, string>, more = {}): string[] {
  const warnings: string[] = []
  const emitWarning = (message: string): number => warnings.push(message)
  vi.stubGlobal('process', { __proto__: process, platform, versions, emitWarning, ...more })
  return warnings
}

const WEAK = expect.stringMatching(/^Bun on macOS .* power cut/) as string

it.each([
  ['darwin', { bun: '1.5.0' }, [WEAK]],
  ['linux', { bun: '1.5.0' }, []],
  ['darwin', { deno: '2.9.6' }, []],
  ['darwin', {}, []],
])(
  'openLog warns of a weak flush only on platforms that have one: %s, %o',
  async (platform, versions, wanted) => {
    const warnings = pretend(platform, versions)
    await open()
    expect(warnings).toEqual(wanted)
  },
)

it('the warning of a weak flush goes to onEvent instead of the process, if there is a listener', async () => {
  const warnings = pretend('darwin', { bun: '1.5.0' })
  const events: LogEvent[] = []
  await open(path, { onEvent: (event) => events.push(event) })
  expect(events).toContainEqual({ level: 'warn', event: 'log.flush.weak', message: WEAK })
  expect(warnings).toEqual([])
})

it("Bun on macOS empties the drive's cache before a commit resolves, and does not warn", async () => {
  const fcntl = vi.fn(() => 0)
  const real = process
  const getBuiltinModule = (name: string) =>
    name === 'bun:ffi' ? { dlopen: () => ({ symbols: { fcntl } }) } : real.getBuiltinModule(name)
  const warnings = pretend('darwin', { bun: '1.5.0' }, { getBuiltinModule })
  for (const blockingFlush of [false, true]) {
    const log = await open(path, { blockingFlush })
    await log.commit('a')
    fcntl.mockClear()
    await log.commit('b')
    expect(fcntl).toHaveBeenCalledWith(expect.any(Number), 51)
    await log.close()
  }
  expect(warnings).toEqual([])
})

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { isReservedForFiles, logFilesMax, memoryBytesMax } from './limits.ts'

test.each([
  ['few', 256, 192, 48],
  ['the default of many shells', 1024, 768, 192],
  ['many', 1_048_576, 1_048_576 - 700, 525],
])(
  'a process that may open %s files reserves some that connections cannot use',
  (_, limit, first, files) => {
    expect(isReservedForFiles(first - 1, limit)).toBe(false)
    expect(isReservedForFiles(first, limit)).toBe(true)
    expect(logFilesMax(limit)).toBe(files)
    expect(logFilesMax(limit)).toBeLessThan(limit - first)
  },
)

/** A process that believes it is on macOS, and finds no /proc. */
const ON_MACOS = `
  const { openFilesMax } = await import(${JSON.stringify(import.meta.resolve('./limits.ts'))})
  Object.defineProperty(process, 'platform', { value: 'darwin' })
  fs.readFileSync = () => { throw new Error('ENOENT') }
  process.getBuiltinModule('node:module').syncBuiltinESMExports()
  console.log(openFilesMax())
`

test.skipIf(process.platform === 'win32').each([
  ['its own limit', 'echo 10240', '300\n'],
  ["the kernel's limit, if that is lower", 'echo 200', '200\n'],
  ['its own limit, if sysctl fails', 'exit 1', '300\n'],
])('on macOS a process finds %s', (_, sysctl, expected) => {
  const folder = mkdtempSync(join(tmpdir(), 'limits-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'sysctl'), `#!/bin/sh\n${sysctl}`, { mode: 0o755 })
  const node = [process.execPath, '--input-type=module', '--eval', ON_MACOS]
  const { stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n 300; exec "$@"', 'sh', ...node], {
    env: { PATH: folder },
    encoding: 'utf8',
  })
  expect(stdout).toBe(expected)
})

test('nothing is refused if no limit is known', () => {
  expect(isReservedForFiles(1e6, null)).toBe(false)
  expect(logFilesMax(null)).toBe(Infinity)
})

test('the memory of a process is a number of bytes that the machine has', () => {
  expect(memoryBytesMax()).toBeGreaterThan(64 * 1024 * 1024)
  expect(memoryBytesMax()).toBeLessThan(2 ** 50)
})

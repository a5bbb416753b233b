/** What a project needs to run the smoke test. This must work on Linux, macOS and Windows. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

const root = join(import.meta.dirname, '..', '..')

/** The smoke test ends its own waits, so this limit is only for a runtime that hangs. */
export const SMOKE_TIMEOUT_MS = 1_800_000

/** What to install beside the tarball: the README's client, and for Windows a way to press Ctrl-C. */
export function smokePackages(platform: NodeJS.Platform): string[] {
  return ['@platformatic/kafka@2.20.0', ...(platform === 'win32' ? ['koffi@3.5.1'] : [])]
}

/** Makes an empty folder a project with the smoke test in it. Its packages are still to be installed. */
export function writeSmokeProject(folder: string): void {
  cpSync(join(import.meta.dirname, 'project'), folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }')
  writeFileSync(join(folder, 'readme.test.js'), testOfReadme())
}

/** The arguments with which the program of Node, Bun or Deno runs the smoke test in that project. */
export function smokeArguments(runtime: string): string[] {
  return basename(runtime).startsWith('deno') ? ['run', '-A', 'smoke.js'] : ['smoke.js']
}

function testOfReadme(): string {
  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  const blocks = [...readme.matchAll(/^```js\b.*$([^]*?)^```/gm)].map(([, code = '']) => code)
  const test = blocks.find((code) => code.includes("from 'highwater/testing'"))
  if (test === undefined) throw new Error('README.md has no example of highwater/testing')
  return test
}

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runOk, temporaryFolder } from '../../../../../test/harness/processes.ts'
import { stripPreloads } from './preloads.ts'

test.each([
  '-r a',
  '--require=a  --import b',
  '"--require" "a b"',
  String.raw`--import="a \" b\\"`,
  '--loader a --experimental-loader=b --experimental_loader c',
])('%s is removed from NODE_OPTIONS, and its neighbours stay', (preloads) => {
  const [before, after] = ['--title "a -r b"', '--require-module --loader "/a b/.pnp.loader.mjs"']
  expect(stripPreloads(`${before} ${preloads} ${after}`)).toBe(`${before} ${after}`)
})

const PROGRAM = `
import { maxHeaderSize } from 'node:http'
import { isMainThread } from 'node:worker_threads'
import { joinParent, startThread } from '${new URL('index.ts', import.meta.url).href}'
if (isMainThread) {
  const thread = startThread(new URL(import.meta.url))
  console.log(JSON.stringify([loaded.length, await thread.peer.look(), process.env.NODE_OPTIONS]))
  thread.end()
} else joinParent(() => ({ look: () => [loaded, maxHeaderSize] }))`

test("a thread runs no preload but Yarn's resolver, and keeps the other options", async () => {
  const cwd = temporaryFolder('preloads')
  for (const name of ['a b.cjs', 'c.mjs', 'd.cjs', '.pnp.cjs'])
    writeFileSync(join(cwd, name), `(globalThis.loaded ??= []).push('${name}')`)
  writeFileSync(join(cwd, 'main.mjs'), PROGRAM)
  const NODE_OPTIONS =
    '-r ./.pnp.cjs -r "./a b.cjs" --import=./c.mjs --max-http-header-size=5000 --use-openssl-ca'
  const args = ['-r', './d.cjs', 'main.mjs']
  const { stdout } = await runOk(process.execPath, args, { cwd, env: { NODE_OPTIONS } })
  expect(JSON.parse(stdout)).toEqual([4, [['.pnp.cjs'], 5000], NODE_OPTIONS])
})

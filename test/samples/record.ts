/** `node test/samples/record.ts COMMIT` lets that commit write its samples, and give their answers. */
import assert from 'node:assert/strict'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { join } from 'node:path'

import { withProcessKeptAlive } from '#foundation/io'
import { installCommit } from '../deploy/earlier-version.ts'
import { projectRoot, run, runOk, temporaryFolder } from '../harness/processes.ts'
import { listReleases, pack, STORED, unpack, writeSamples } from './files.ts'
import type { Files } from './files.ts'
import { OPENED_MS, setClock, WRITTEN_MS } from './release.ts'
import { STORIES } from './stories/index.ts'

const [commit = ''] = process.argv.slice(2)
if (!/^[0-9a-f]{7,40}$/.test(commit)) fail('Usage: node test/samples/record.ts COMMIT_HASH')
const installed = await installCommit(commit)
if (!('command' in installed)) fail(`Cannot record samples: ${installed.missing}`)
const [main = ''] = installed.command
const releases = listReleases()
const { name, format } = releases.find((it) => it.name.includes(`-${commit.slice(0, 7)}`)) ?? {
  name: `${releases.length + 1}-${commit}`,
  format: releases.length + 1,
}

const hostname = os.hostname()
os.hostname = () => 'sample-host'
syncBuiltinESMExports()

const files: Record<string, Files> = {}
const answers: Record<string, object> = {}
for (const [title, story] of Object.entries(STORIES)) {
  if (story.since > format) continue
  console.log(`${name}: ${title}`)
  const release = { format, sources: main.replace(/(?<=src)[\\/](app[\\/])?cli[\\/]main\.ts$/, '') }
  const sceneIn = (folder: string) => ({ ...release, folder, command: command.bind(null, folder) })
  const [written, opened] = [temporaryFolder('written'), temporaryFolder('opened')]
  setClock(WRITTEN_MS)
  await withProcessKeptAlive(() => story.write(sceneIn(written)))
  files[title] = pack(written)
  unpack(files[title], opened)
  setClock(OPENED_MS)
  answers[title] = await withProcessKeptAlive(() => story.ask(sceneIn(opened)))
  // A very short host name would occur by chance among the random bytes.
  const text = JSON.stringify([files[title], answers[title]])
  for (const word of [written, opened, projectRoot, hostname].filter((it) => it.length > 3)) {
    const at = text.search(new RegExp(`(?<![\\w-])${word.replaceAll(/\W/g, '\\$&')}(?![\\w-])`))
    assert(at < 0, `The sample names ${word}: ${text.slice(at - 80, at + 80)}`)
  }
}
writeSamples(name, { files, answers })
await runOk('npx', ['oxfmt', join(STORED, `${name}.json`)])

async function command(cwd: string, ...args: string[]): Promise<string> {
  const clock = `import { setClock } from '${import.meta.resolve('./release.ts')}'; setClock(${Date.now()})`
  const preload = `data:text/javascript,${encodeURIComponent(clock)}`
  const { stdout, stderr } = await run(process.execPath, ['--import', preload, main, ...args], {
    cwd,
  })
  assert(stdout !== '', stderr)
  return stdout
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}

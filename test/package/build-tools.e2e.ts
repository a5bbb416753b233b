/**
 * The package behind build tools: in esbuild's bundles, and in TypeScript projects that compile to CommonJS.
 *
 * @module-tag long
 */
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'

import manifest from '../../package.json' with { type: 'json' }
import { pathWithNode } from '../harness/nodes.ts'
import { runOk, temporaryFolder } from '../harness/processes.ts'
import { pack, Project } from './project.ts'

const ESBUILD = '0.28.2'
/** The last major version in which `"module": "commonjs"` ignores the `exports` of a package. */
const TYPESCRIPT = '5.9.3'

/** Uses the entries. A long value takes the runtime's own checksum. */
const PROGRAM = `
import { openLog } from 'highwater/log'
import { startNode } from 'highwater/node'
import { ProduceRequest } from 'highwater/protocol'
import { openQueue } from 'highwater/queue'
import { startCluster } from 'highwater/testing'

async function main(): Promise<void> {
  console.log(ProduceRequest.name)
  for (const compression of ['uncompressed', 'gzip', 'zstd', 'snappy', 'lz4'] as const) {
    const log = await openLog(process.argv[2] + '/' + compression, { compression })
    try {
      await log.commit('x'.repeat(1000))
      for await (const { value } of log.iterate()) console.log(compression, value?.length)
    } catch (error) {
      console.log(compression, (error as Error).message)
    }
    await log.close()
  }
  const kafka = await startCluster({ brokers: 1, http: true, topics: ['orders'], timeoutMs: 60_000 })
  await kafka.topic('orders').seed(['tea'])
  console.log(...(await kafka.topic('orders').values()))
  const page = await fetch(String(kafka.broker(1).httpUrl))
  console.log('console', page.ok ? 'works' : await page.text())
  const jobs = await openQueue('jobs', { brokers: kafka.addresses })
  await jobs.add('cake')
  console.log(await new Promise((resolve) => jobs.work((job) => resolve(job.value))))
  await jobs.close()
  await kafka.close()
  const node = startNode({ data: process.argv[2] + '/node' })
  console.log('node', await node.then((it) => it.close()).then(() => 'works', String))
}
void main()

export function hasTypes(): void {
  // @ts-expect-error: the path is missing.
  void openLog()
  // @ts-expect-error: a message has no such field.
  void ProduceRequest.oops
  // @ts-expect-error: a count is a number.
  void startCluster({ brokers: 'three' })
}
`
const ALL_WORKS = `ProduceRequest
uncompressed 1000
gzip 1000
zstd 1000
snappy 1000
lz4 1000
tea
console works
cake
node works
`
/** The same output, with a refusal in place of each part that a bundle lacks. */
const BUNDLE_WORKS = new RegExp(
  `^${ALL_WORKS.replaceAll(/^(snappy|lz4|console|node) .*/gm, '$1 .*Cannot .*In a bundle, mark highwater as external.*')}$`,
)

let project: Project

beforeAll(async () => {
  const types = `@types/node@${manifest.devDependencies['@types/node']}`
  const tools = [`esbuild@${ESBUILD}`, `typescript@${TYPESCRIPT}`, types]
  project = await Project.install(await pack(), await pathWithNode(process.versions.node), ...tools)
  project.write('main.ts', PROGRAM)
  project.write(
    'required.cts',
    PROGRAM.replaceAll(/^import (.*) from (.*)/gm, 'const $1 = require($2)'),
  )
})

test('esbuild: import to CommonJS', () => bundleWorks('cjs', 'main.ts'))
test('esbuild: require to CommonJS', () => bundleWorks('cjs', 'required.cts'))
test('esbuild: import to an ES module', () => bundleWorks('mjs', 'main.ts', '--format=esm'))

test('TypeScript: a CommonJS project compiles and runs', async () => {
  await compile('--module', 'commonjs')
  expect(await project.node('main.js', temporaryFolder('logs'))).toBe(ALL_WORKS)
})

test('TypeScript: node16 and bundler find the types', async () => {
  const quickly = ['--noEmit', '--skipLibCheck']
  await compile(...quickly, '--module', 'node16')
  await compile(...quickly, '--module', 'esnext', '--moduleResolution', 'bundler')
})

/** The bundle runs in a folder without node_modules. */
async function bundleWorks(extension: string, ...input: string[]): Promise<void> {
  const folder = temporaryFolder('bundle')
  const bundle = join(folder, `bundle.${extension}`)
  const args = [...input, '--bundle', '--platform=node', '--log-level=warning']
  const { stderr } = await tool('esbuild', [...args, `--outfile=${bundle}`])
  expect(stderr, "esbuild's warnings").toBe('')
  const { stdout } = await runOk(process.execPath, [bundle, folder], { cwd: folder })
  expect(stdout, 'all works but the addons and the threads').toMatch(BUNDLE_WORKS)
}

async function compile(...flags: readonly string[]): Promise<void> {
  await tool('tsc', ['main.ts', '--strict', '--target', 'es2020', ...flags])
}

function tool(name: string, args: readonly string[]) {
  return runOk(join(project.folder, 'node_modules', '.bin', name), args, { cwd: project.folder })
}

/** `highwater/queue` from the tarball, with a node in the same program. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'

import { NODES, pathWithNode } from '../harness/nodes.ts'
import { projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'
import { bareProject } from './installed.ts'
import type { Project } from './project.ts'

const IMPORTS = `import { startNode } from 'highwater/node'
import { openQueue } from 'highwater/queue'
`
const REQUIRES = IMPORTS.replaceAll(/import (.*) from (.*)/g, 'const $1 = require($2)')

const SEND = `
let onSent = () => {}
const sent = new Promise((resolve) => (onSent = () => resolve(null)))
async function send(mail, signal) {
  console.log('sent to', mail.to, signal.aborted)
  onSent()
}
`
const TYPED_SEND = SEND.replace('(mail, signal)', '(mail: { to: string }, signal: AbortSignal)')

/** It needs no annotation in TypeScript. */
const PROGRAM = `
const node = await startNode({ data: './data' })
const mails = await openQueue('mails', { brokers: node.addresses })

await mails.add({ to: 'user@example.com' })
await mails.add({ to: 'user@example.com' }, { delayMs: 60_000 })
mails.work(async (job) => send(job.value, job.signal), { concurrency: 10 })

await sent
await mails.close()
await node.close()
`
const IN_FUNCTION = `void (async () => {${PROGRAM}})()\n`

const MISTAKES = `
export async function mistakes(): Promise<void> {
  // @ts-expect-error there is no such option
  await using node = await startNode({ dir: './data' })
  const mails = await openQueue<{ to: string }>('mails', { brokers: node.addresses })
  // @ts-expect-error a mail has an address
  await mails.add({})
  // @ts-expect-error and nothing else
  mails.work((job) => job.value.subject)
}
`

let project: Project

beforeAll(async () => {
  project = await bareProject()
  project.write('plain.mjs', IMPORTS + SEND + PROGRAM)
  project.write('plain.cjs', REQUIRES + SEND + IN_FUNCTION)
  project.write('typed.mts', IMPORTS + TYPED_SEND + PROGRAM + MISTAKES)
  project.write('typed.cts', IMPORTS + TYPED_SEND + IN_FUNCTION + MISTAKES)
  const settings = { strict: true, module: 'nodenext', target: 'es2022' }
  const typeRoots = [join(projectRoot, 'node_modules', '@types')]
  const compilerOptions = { ...settings, typeRoots, types: ['node'] }
  const files = ['typed.mts', 'typed.cts']
  project.write('tsconfig.json', JSON.stringify({ compilerOptions, files }))
  await runOk(join(projectRoot, 'node_modules/.bin/tsc'), ['-p', project.folder])
})

for (const version of Object.values(NODES)) {
  for (const file of ['plain.mjs', 'plain.cjs', 'typed.mjs', 'typed.cjs']) {
    const tags = version === NODES.oldest && file !== 'typed.cjs' ? [] : ['long']
    test(`Node ${version}: ${file} runs a job, and ends by itself`, { tags }, async () => {
      const env = { PATH: await pathWithNode(version), NODE_OPTIONS: undefined }
      const options = { cwd: temporaryFolder('program'), env }
      expect(await runOk('node', [join(project.folder, file)], options)).toMatchObject({
        stdout: 'sent to user@example.com false\n',
        stderr: '',
      })
    })
  }
}

/** A class of each part of a node that a client's code could pull in. */
const SERVER_CLASSES = [
  'KafkaServer',
  'LogManager',
  'Quorum',
  'Controller',
  'Partitions',
  'Coordinator',
  'MetadataLoader',
  'NodeSecurity',
  'SharePartitionManager',
  'PartitionLog',
  'ClientConnection',
  'FailureDetector',
]
/** Of what every program loads: a twentieth above the 700,000 of the CommonJS build, which is the larger. */
const LOADED_BYTES_MAX = 735_000

test.each(['js', 'cjs'])(
  'queue.%s loads one more file at once and the replicated log later, without code of the server',
  (extension) => {
    const dist = join(project.folder, 'node_modules/highwater/dist')
    const read = (file: string): string => readFileSync(join(dist, file), 'utf8')
    const classesIn = (code: string): string[] =>
      SERVER_CLASSES.filter((it) => code.includes(`${it} = class`) || code.includes(`class ${it} `))
    const chunks = readdirSync(dist).filter((file) => file.endsWith('.js'))
    expect(classesIn(chunks.map(read).join(''))).toEqual(SERVER_CLASSES)

    const entry = `queue.${extension}`
    const named = read(entry).matchAll(/"\.\/(queue-[^"]+)"/g)
    const own = [entry, ...new Set(Array.from(named, ([, file = '']) => file))]
    const loaded = own.filter((file) => !read(file).includes('ReplicatedMachine = class'))
    expect([own.length, loaded.length]).toEqual([3, 2])
    expect(loaded.map(read).join('').length).toBeLessThan(LOADED_BYTES_MAX)
    const code = own.map(read).join('\n')
    expect(classesIn(code)).toEqual([])
    const loads = code.matchAll(/(?:^import .*?|\bimport\(|\brequire\()"([^"]+)"/gm)
    const others = Array.from(loads, ([, id = '']) => id).filter(
      (id) => !/^(node:|url$|#traced)/.test(id) && !own.includes(id.slice('./'.length)),
    )
    expect(others).toEqual([])
  },
)

const LAZY_PROGRAM = `${REQUIRES}
const loaded = () => Object.keys(require.cache).filter((it) => /dist.queue|croner/.test(it)).length
void (async () => {
  const node = await startNode({ data: './data' })
  const mails = await openQueue('mails', { brokers: node.addresses })
  await mails.add('mail')
  await new Promise((resolve) => mails.work(resolve))
  const counts = [loaded()]
  await mails.add('mail', { id: 'own' })
  counts.push(loaded())
  await mails.schedule('report', { cron: '@daily' }, 'mail')
  console.log(...counts, loaded())
  await mails.close()
  await node.close()
})()
`

test('a custom job id loads the replicated log, a cron pattern its library, and plain jobs neither', async () => {
  project.write('lazy.cjs', LAZY_PROGRAM)
  const options = { cwd: temporaryFolder('program'), env: { NODE_OPTIONS: undefined } }
  const { stdout } = await runOk(process.execPath, [join(project.folder, 'lazy.cjs')], options)
  expect(stdout).toBe('2 3 4\n')
})

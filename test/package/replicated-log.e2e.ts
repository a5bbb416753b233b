/** `highwater/log/replicated` from the tarball, with a node in the same program. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'

import { NODES, pathWithNode } from '../harness/nodes.ts'
import { projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'
import { bareProject } from './installed.ts'
import type { Project } from './project.ts'

const IMPORTS = `import { openStateMachine } from 'highwater/log/replicated'
import { startNode } from 'highwater/node'
`

/** It needs no annotation in TypeScript. */
const PROGRAM = `
const node = await startNode({ data: './data' })
const open = () =>
  openStateMachine('shop', {
    brokers: node.addresses,
    initial: () => ({ stock: 25 }),
    apply(state, buyer) {
      if (state.stock === 0) return 'sold out'
      state.stock -= 1
      return \`sold to \${buyer}\`
    },
  })
const shop = await open()
console.log(await shop.commit('a buyer'))
await shop.snapshot()
const copy = await open()
await copy.sync()
console.log(copy.state.stock)
await Promise.all([shop.close(), copy.close()])
await node.close()
`
const IN_FUNCTION = `void (async () => {${PROGRAM}})()\n`

const MISTAKES = `
import { openLog } from 'highwater/log/replicated'
export async function mistakes(): Promise<void> {
  // @ts-expect-error a cluster needs brokers
  await using log = await openLog('events', {})
  // @ts-expect-error only the embedded log can take records back
  await log.truncateFrom(0)
}
`

const VERSIONS = `
import * as embedded from 'highwater/log'
import type * as v from 'valibot'
type Shop = { paid: number[] }
const v1 = {
  version: 1,
  initial: () => ({ paid: [] as number[] }),
  apply(state: Shop, cents: number) { if (cents <= 100) state.paid.push(cents) },
}
const v2 = {
  version: 2,
  previous: v1,
  initial: () => ({ paid: [] as number[], points: 0 }),
  migrate: (state: Shop) => ({ ...state, points: 0 }),
  apply(state: Shop & { points: number }, cents: number) { if (cents <= 500) { state.paid.push(cents); state.points++ } },
}
const node = await startNode({ data: './data' })
const brokers = node.addresses
const old = await openStateMachine('shop', { ...v1, brokers, onEvent() {} })
await Promise.all([old.commit(50), old.commit(300)])
const shop = await openStateMachine('shop', { ...v2, brokers })
await shop.commit(400)
console.log(shop.state.paid, shop.state.points, await old.commit(60).catch((error) => error.code))
await Promise.all([shop.close(), old.close()])
await node.close()

export async function mistakes(schema: v.GenericSchema<string, number>): Promise<void> {
  // @ts-expect-error the result lacks a field
  await openStateMachine('shop', { ...v2, brokers, migrate: (state: Shop) => state })
  // @ts-expect-error the old state has no such field
  await openStateMachine('shop', { ...v2, brokers, migrate: (state: Shop & { points: number }) => state })
  // @ts-expect-error the result lacks a field
  await embedded.openStateMachine('shop', { ...v2, migrate: (state) => state })
  const waiting = await embedded.openStateMachine('shop', { ...v2, autoUpgrade: false, migrate: ({ paid }) => ({ paid, points: paid.length }) })
  // @ts-expect-error the state may still be the old one
  void waiting.state.points
  const checked = await openStateMachine('sum', { brokers, schema, initial: () => ({ sum: 0 }), apply: (state, cents) => (state.sum += cents) })
  void (await checked.commit('5')).toFixed()
  // @ts-expect-error commit takes the schema's input
  await checked.commit(5)
}
`

let project: Project

beforeAll(async () => {
  project = await bareProject()
  project.write('shop.mts', IMPORTS + PROGRAM + MISTAKES)
  project.write('shop.cts', IMPORTS + IN_FUNCTION + MISTAKES)
  project.write('versions.mts', IMPORTS + VERSIONS)
  const paths = { valibot: [join(projectRoot, 'node_modules/valibot/dist/index.d.mts')] }
  const settings = { strict: true, module: 'nodenext', target: 'es2022' }
  const typeRoots = [join(projectRoot, 'node_modules', '@types')]
  const compilerOptions = { ...settings, paths, typeRoots, types: ['node'] }
  const files = ['shop.mts', 'shop.cts', 'versions.mts']
  project.write('tsconfig.json', JSON.stringify({ compilerOptions, files }))
  await runOk(join(projectRoot, 'node_modules/.bin/tsc'), ['-p', project.folder])
})

test.each(['shop.mjs', 'shop.cjs'])(
  '%s sells on the oldest Node, and ends by itself',
  async (file) => {
    const env = { PATH: await pathWithNode(NODES.oldest), NODE_OPTIONS: undefined }
    const options = { cwd: temporaryFolder('program'), env }
    expect(await runOk('node', [join(project.folder, file)], options)).toMatchObject({
      stdout: 'sold to a buyer\n24\n',
      stderr: '',
    })
  },
)

test('a second version keeps the results of the first, and stops its copy', async () => {
  const env = { PATH: await pathWithNode(NODES.oldest), NODE_OPTIONS: undefined }
  const options = { cwd: temporaryFolder('program'), env }
  const { stdout } = await runOk('node', [join(project.folder, 'versions.mjs')], options)
  expect(stdout).toBe('[ 50, 400 ] 1 OUTDATED\n')
})

test.each(['js', 'cjs'])(
  'the .%s files of the two logs share no storage or network code, and leave out the store',
  (end) => {
    const classesIn = (entry: string): string[] => {
      const path = join(project.folder, `node_modules/highwater/dist/log/${entry}.${end}`)
      const code = readFileSync(path, 'utf8')
      return ['LogManager', 'PartitionLog', 'NodeConnection', 'KafkaServer', 'Transactor'].filter(
        (it) => code.includes(`${it} = class`) || code.includes(`class ${it} `),
      )
    }
    expect(classesIn('index')).toEqual(['LogManager', 'PartitionLog'])
    expect(classesIn('replicated')).toEqual(['NodeConnection'])
    expect(classesIn('store')).toEqual(['Transactor'])
  },
)

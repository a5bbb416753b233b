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

let project: Project

beforeAll(async () => {
  project = await bareProject()
  project.write('shop.mts', IMPORTS + PROGRAM + MISTAKES)
  project.write('shop.cts', IMPORTS + IN_FUNCTION + MISTAKES)
  const settings = { strict: true, module: 'nodenext', target: 'es2022' }
  const typeRoots = [join(projectRoot, 'node_modules', '@types')]
  const compilerOptions = { ...settings, typeRoots, types: ['node'] }
  const files = ['shop.mts', 'shop.cts']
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

test.each(['js', 'cjs'])(
  'the .%s files of the two logs share no storage or network code',
  (end) => {
    const classesIn = (entry: string): string[] => {
      const path = join(project.folder, `node_modules/highwater/dist/log/${entry}.${end}`)
      const code = readFileSync(path, 'utf8')
      return ['LogManager', 'PartitionLog', 'NodeConnection', 'KafkaServer'].filter(
        (it) => code.includes(`${it} = class`) || code.includes(`class ${it} `),
      )
    }
    expect(classesIn('index')).toEqual(['LogManager', 'PartitionLog'])
    expect(classesIn('replicated')).toEqual(['NodeConnection'])
  },
)

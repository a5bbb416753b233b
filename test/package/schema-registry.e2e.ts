/** The schema registry from the tarball: in a node with its thread, and in both copies of the test cluster. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'

import { NODES, pathWithNode } from '../harness/nodes.ts'
import { Child } from '../harness/processes.ts'
import { START_TIMEOUT_MS } from './checks.ts'
import { bareProject } from './installed.ts'
import type { Project } from './project.ts'

/** For each format a schema, and one that cannot read its data. */
const SCHEMAS = {
  AVRO: ['"string"', '"int"'],
  JSON: ['{"type":"string"}', '{"type":"integer"}'],
  PROTOBUF: ['string', 'google.protobuf.Timestamp'].map(
    (type) =>
      `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message A { ${type} a = 1; }`,
  ),
}
const STATUSES = '200 409 200 409 200 409\n'
const REGISTER = `
async function register(url) {
  const statuses = []
  for (const [schemaType, schemas] of Object.entries(${JSON.stringify(SCHEMAS)})) {
    for (const schema of schemas) {
      const body = JSON.stringify({ schemaType, schema })
      const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
      statuses.push((await fetch(url + '/subjects/' + schemaType + '/versions', request)).status)
    }
  }
  console.log(statuses.join(' '))
}
`
const IN_CLUSTER = `
startCluster({ brokers: 1, schemaRegistry: true }).then((kafka) => register(kafka.schemaRegistryUrl).finally(() => kafka.close()))`
const PROGRAMS = {
  'cluster.mjs': `import { startCluster } from 'highwater/testing'${IN_CLUSTER}`,
  'cluster.cjs': `const { startCluster } = require('highwater/testing')${IN_CLUSTER}`,
  'embedded.mjs': `import { startNode } from 'highwater/node'
const settings = { 'schema.registry.listener': '127.0.0.1:0', 'log.dir.reserve.bytes': 0 }
const node = await startNode({ data: 'data-' + process.version, settings })
await register(node.schemaRegistryUrl).finally(() => node.close())`,
}

/** Notes each file that the main thread loads. */
const SPY = `
if (require('node:worker_threads').isMainThread) require('node:module').registerHooks({
  load(url, context, next) {
    if (url.startsWith('file:')) require('node:fs').appendFileSync('loaded', url + '\\n')
    return next(url, context)
  },
})
`
/** A text that only this part has, whichever chunk the bundler puts it in. */
const MARKS = {
  room: 'registry.record.foreign',
  ajv: 'schema is invalid: ',
  protobuf: 'FileDescriptorProtoSchema',
}

let installed: Project

beforeAll(async () => {
  installed = await bareProject()
})

function loadedFiles(): URL[] {
  const urls = readFileSync(join(installed.folder, 'loaded'), 'utf8').trim().split('\n')
  return urls.map((url) => new URL(url))
}

function partsIn(files: readonly (string | URL)[]): string[] {
  const code = files.map((file) => readFileSync(file, 'utf8')).join()
  return Object.entries(MARKS).flatMap(([part, mark]) => (code.includes(mark) ? part : []))
}

test('a node loads the registry at its first request, and the formats only in a thread', async () => {
  installed.write('spy.cjs', SPY)
  const env = {
    HIGHWATER_LISTENERS: 'PLAINTEXT://127.0.0.1:0',
    HIGHWATER_HTTP_LISTENER: '',
    HIGHWATER_SCHEMA_REGISTRY_LISTENER: '127.0.0.1:0',
  }
  const args = ['--require', './spy.cjs', 'node_modules/highwater/bin/highwater.cjs', 'start']
  const node = new Child(process.execPath, args, { cwd: installed.folder, env })
  onTestFinished(async () => {
    await node.stop()
  })
  const line = /^Schema registry: (.*)\n/m
  await node.waitForOutput(line, START_TIMEOUT_MS)
  expect(partsIn(loadedFiles())).toEqual([])

  installed.write('client.mjs', `${REGISTER}await register(process.argv[2])`)
  expect(await installed.node('client.mjs', line.exec(node.stdout)?.[1] ?? '')).toBe(STATUSES)
  expect(partsIn(loadedFiles())).toEqual(['room'])
  const chunks = globSync(join(installed.folder, 'node_modules/highwater/dist/*.js'))
  expect(partsIn(chunks)).toEqual(Object.keys(MARKS))
})

for (const version of Object.values(NODES)) {
  const tags = version === NODES.oldest ? [] : ['long']
  for (const [file, program] of Object.entries(PROGRAMS)) {
    test(`Node ${version}: all formats in ${file}`, { tags }, async () => {
      const project = installed.on(await pathWithNode(version))
      project.write(file, `${program}\n${REGISTER}`)
      expect(await project.node(file)).toBe(STATUSES)
    })
  }
}

/**
 * The package on Bun and on Deno: the smoke test, the checks that every Node gets, and what depends on V8 or OpenSSL.
 *
 * @module-tag long
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'

import { installKcat } from '../clients/install.ts'
import { required } from '../harness/install.ts'
import { OTHER_RUNTIMES, pathWithNode, userPath } from '../harness/nodes.ts'
import type { OtherRuntime } from '../harness/nodes.ts'
import { freePorts, runOk, temporaryFolder } from '../harness/processes.ts'
import {
  SMOKE_TIMEOUT_MS,
  smokeArguments,
  smokePackages,
  writeSmokeProject,
} from '../smoke/prepare.ts'
import { codecsWork, libraryWorks, locksWork, START_TIMEOUT_MS, succeeded } from './checks.ts'
import { pack, Project } from './project.ts'

// Both would otherwise call their makers, for a new version or with a crash report.
Object.assign(process.env, { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' })

for (const runtime of OTHER_RUNTIMES) {
  describe(`${runtime.name} ${runtime.version}`, () => {
    let project: Project

    beforeAll(async () => {
      project = await install(runtime)
    })

    test('the smoke test', () => smokeTestPasses(project, runtime))
    test('the library', () => libraryWorks(project))
    test('a node and clients with each codec', async () => {
      await codecsWork(project, await required(installKcat()))
    })
    test('a log dir has one user', () => locksWork(project))
    test('patterns of transactional ids, and the console', () => extrasWork(project))
    test('a secured node', () => securityWorks(project))
  })
}

/** In this project the command `node` starts the runtime, so that the checks for Node need no change. */
async function install(runtime: OtherRuntime): Promise<Project> {
  const project = await Project.install(await pack(), await pathWithNode(process.versions.node))
  writeSmokeProject(project.folder)
  await project.add(
    await pack(),
    ...smokePackages('linux'),
    'kafkajs@2.2.4',
    `${runtime.from}@${runtime.version}`,
  )
  const bin = temporaryFolder('runtime')
  const script = `#!/bin/sh\nexec '${programOf(project, runtime)}' ${runtime.run} "$@"\n`
  writeFileSync(join(bin, 'node'), script, { mode: 0o755 })
  return project.on(userPath(bin))
}

function programOf({ folder }: Project, { from, program }: OtherRuntime): string {
  return join(folder, 'node_modules', from, program)
}

async function smokeTestPasses(project: Project, runtime: OtherRuntime): Promise<void> {
  const program = programOf(project, runtime)
  await runOk(program, smokeArguments(program), {
    cwd: project.folder,
    timeoutMs: SMOKE_TIMEOUT_MS,
  })
}

const EXTRAS = `
import { once } from 'node:events'
import { connect } from 'node:net'
import * as protocol from 'highwater/protocol'
import { startCluster } from 'highwater/testing'
import { Kafka, logLevel } from 'kafkajs'

const kafka = await startCluster({ brokers: 1, http: true, timeoutMs: 60_000 })
const client = new Kafka({ brokers: kafka.addresses, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
const producer = client.producer({ transactionalId: 'a'.repeat(100) })
await producer.connect()
await (await producer.transaction()).abort()
await producer.disconnect()

const [host, port] = kafka.addresses[0].split(':')
const socket = connect(Number(port), host)
// A backtracking engine would need years for the third, or give up before it tries 'a+'.
for (const transactionalIdPattern of ['a+', 'b.*', '(a*)*b|a+', '(a']) {
  const header = { correlationId: 1, clientId: null }
  const filters = { stateFilters: [], producerIdFilters: [], transactionalIdPattern }
  socket.write(Buffer.concat(protocol.encodeRequest(protocol.ListTransactionsRequest, 2, header, filters)))
  const [frame] = await once(socket, 'data')
  const answer = protocol.decodeResponse(protocol.ListTransactionsResponse, 2, protocol.openResponse(frame.subarray(4)))
  console.log(answer.errorCode, answer.transactionStates.length)
}
socket.destroy()

// The second answer comes from the console's thread.
for (const path of ['/', '/console/live?views=[]']) {
  const response = await fetch(new URL(path, kafka.broker(1).httpUrl))
  await response.body.cancel()
  console.log(response.status)
}
await kafka.close()
`

async function extrasWork(project: Project): Promise<void> {
  project.write('extras.mjs', EXTRAS)
  // A warning of kafkajs follows.
  const output = await project.test(['extras.mjs'])
  expect(output).toMatch(/^0 1\n0 0\n0 1\n128 0\n200\n200\n/)
}

/** A node admits a password and a certificate, but not the same name from another CA. */
async function securityWorks(project: Project): Promise<void> {
  const ports = await freePorts(4)
  const flags = ['kafka', 'ssl', 'controller', 'http'].map(
    (use, at) => `--${use}-port=${ports[at]}`,
  )
  const [own, other] = [join(project.folder, 'own'), join(project.folder, 'other')]
  for (const folder of [own, other]) {
    succeeded(await project.highwater(['secure', '--init', folder, '--nodes=1', ...flags]))
  }
  const read = (file: string): string => readFileSync(join(own, file), 'utf8')
  const config = ['-c', `${own}/node-1/server.properties`]
  const format = ['-t', read('cluster-id').trim(), '--add-scram-file', `${own}/node-1/admin.scram`]
  succeeded(await project.highwater(['format', ...config, ...format]))
  const stranger = read('clients/admin.properties').replace(`${own}/clients`, `${other}/clients`)
  writeFileSync(`${own}/stranger.properties`, stranger)
  const node = project.startHighwater(['start', ...config])
  try {
    await node.waitForOutput(/^Highwater is ready/m, START_TIMEOUT_MS)
    const login = (file: string) =>
      project.highwater(['topic', 'list', '--command-config', `${own}/${file}.properties`])
    succeeded(await login('admin'))
    succeeded(await login('clients/admin'))
    const refused = await login('stranger')
    expect(refused, 'the stranger is refused').toMatchObject({ code: 1 })
    await node.waitForOutput(/does not pass the trust store/, START_TIMEOUT_MS)
  } finally {
    await node.stop()
  }
}

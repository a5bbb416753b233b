/**
 * The package on an emulated Cortex-A72, the processor of a Raspberry Pi 4. It is ARMv8.0, so it
 * lacks the atomic instructions of ARMv8.1. An addon that was built with them ends the process while
 * it loads, and JavaScript cannot catch that. So every new version of an addon must pass here.
 *
 * @module-tag long
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import kafkajs from 'kafkajs'
import { beforeAll, expect, test } from 'vitest'

import { codecs } from '../clients/context.ts'
import { installKcat } from '../clients/install.ts'
import { installFromDebian, required, type Installed } from '../harness/install.ts'
import { installNode, NODES, pathWithNode, userPath } from '../harness/nodes.ts'
import { runOk, temporaryFolder } from '../harness/processes.ts'
import { InstalledNode } from './checks.ts'
import { pack, Project } from './project.ts'

const QEMU = 'qemu-aarch64'
/** Where Debian's cross packages put the libraries of arm64. */
const LIBRARIES = '/usr/aarch64-linux-gnu'

/** The position of the byte whose lowest three bits name the codec of a batch. */
const CODEC_POSITION = 22
/** librdkafka sends what compression does not make smaller as it is. */
const FILLER = '.'.repeat(1000)

/** Highwater computes checksums in JavaScript if Node's function is missing, so we call that function. */
const LOG = `
  const log = await require('highwater/log').openLog('wal')
  await log.commit('hello')
  await log.close()
  console.log(process.arch, require('node:zlib').crc32c('123456789').toString(16))
`

let project: Project

beforeAll(async () => {
  await required(installQemu())
  project = await Project.install(await pack(), await pathWithNode(NODES.oldest), '--cpu=arm64')
})

// kcat sends each codec to a topic of each `compression.type`, so the node must decompress and
// compress them all. Only the node is emulated, because each start in the emulator takes seconds.
test('ARMv8.0: a node reads and writes each codec', async () => {
  const [kcat = '', ...flags] = await required(installKcat())
  const node = await InstalledNode.start(project.on(await emulated(NODES.oldest)), 'data')
  try {
    await createTopics(node.bootstrap)
    const values = codecs.map((codec) => `${codec} ${FILLER}\n`)
    for (const [id, topic] of codecs.entries()) {
      const args = [...flags, '-b', node.bootstrap, '-t', topic, '-m', '120']
      for (const [index, codec] of codecs.entries()) {
        await runOk(kcat, [...args, '-P', '-z', codec], { stdin: values[index] ?? '' })
      }
      const { stdout } = await runOk(kcat, [...args, '-C', '-e', '-X', 'check.crcs=true'])
      expect(stdout, `the records of ${topic}`).toBe(values.join(''))
      const segment = join(project.folder, 'data', `${topic}-0`, `${'0'.repeat(20)}.log`)
      expect(readFileSync(segment).readUInt8(CODEC_POSITION) & 7, `the codec of ${topic}`).toBe(id)
    }
  } finally {
    await node.stop()
  }
})

test('ARMv8.0: checksums, and the addon for locks', async () => {
  const arm = project.on(await emulated(NODES.oldest))
  const printed = await arm.node('--eval', `(async () => {${LOG}})()`)
  expect(printed, 'the check value of CRC-32C').toBe('arm64 e3069283\n')
})

async function createTopics(bootstrap: string): Promise<void> {
  const slow = {
    connectionTimeout: 120_000,
    requestTimeout: 120_000,
    logLevel: kafkajs.logLevel.NOTHING,
  }
  const admin = new kafkajs.Kafka({ brokers: [bootstrap], ...slow }).admin()
  const topics = codecs.map((codec) => ({
    topic: codec,
    configEntries: [{ name: 'compression.type', value: codec === 'none' ? 'uncompressed' : codec }],
  }))
  try {
    await admin.createTopics({ topics, timeout: 120_000 })
  } finally {
    await admin.disconnect()
  }
}

function installQemu(): Promise<Installed> {
  const hasLibraries = ['libstdc++.so.6', 'libatomic.so.1'].every((name) =>
    existsSync(join(LIBRARIES, 'lib', name)),
  )
  const packages = [
    'qemu-user',
    'libc6-arm64-cross',
    'libstdc++6-arm64-cross',
    'libatomic1-arm64-cross',
  ]
  return installFromDebian(QEMU, packages, hasLibraries)
}

/** A PATH on which `node` is this version for arm64, in the emulator. */
async function emulated(version: string): Promise<string> {
  const node = join(await installNode(version, 'arm64'), 'node')
  const folder = temporaryFolder('arm')
  const script = `#!/bin/sh\nulimit -c 0\nexec ${QEMU} -cpu cortex-a72 -L ${LIBRARIES} '${node}' "$@"\n`
  writeFileSync(join(folder, 'node'), script, { mode: 0o755 })
  return userPath(folder)
}

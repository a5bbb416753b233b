/**
 * Builds confluent-kafka-javascript from source, once for each checkout. Needs g++, make and python3, and takes a few minutes.
 * The package's own install script would download a binary from GitHub, or compile with an unlimited number of jobs.
 */
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { installNodeWithHeaders, installNpm, userPath } from '../harness/nodes.ts'
import { projectRoot, runOk } from '../harness/processes.ts'

export const CONFLUENT = '@confluentinc/kafka-javascript'
const VERSION = '1.11.1'
/** Brings node-gyp. */
const NPM = '11.21.3'
const ADDON = 'confluent-kafka-javascript.node'
const timeoutMs = 3_600_000

const cache = join(projectRoot, '.cache', `confluent-kafka-javascript@${VERSION}`)
const folder = join(cache, 'node_modules', CONFLUENT)
const librdkafka = join(cache, 'librdkafka')

/** Returns the package's folder, with an addon for this version of Node. */
export async function buildConfluent(nodeVersion: string): Promise<string> {
  if (!existsSync(join(librdkafka, 'lib', 'librdkafka++.so'))) await buildLibrdkafka()
  // The package `bindings` looks here for the addon of the running Node.
  const place = join(folder, 'compiled', nodeVersion, process.platform, process.arch)
  if (existsSync(join(place, ADDON))) return folder
  await buildAddon(await installNodeWithHeaders(nodeVersion))
  mkdirSync(place, { recursive: true })
  renameSync(join(folder, 'build', 'Release', ADDON), join(place, ADDON))
  return folder
}

async function buildLibrdkafka(): Promise<void> {
  mkdirSync(cache, { recursive: true })
  writeFileSync(join(cache, 'package.json'), '{ "private": true }')
  const install = ['install', '--ignore-scripts', '--no-audit', `${CONFLUENT}@${VERSION}`]
  await runOk('npm', install, { cwd: cache, timeoutMs })
  const options = { cwd: join(folder, 'deps', 'librdkafka'), timeoutMs }
  const off = ['optimization', 'debug-symbols', 'gssapi', 'curl'].map((it) => `--disable-${it}`)
  await runOk('./configure', [`--prefix=${librdkafka}`, '--no-download', ...off], options)
  await runOk('make', ['libs', 'install-subdirs'], options)
}

async function buildAddon(node: string): Promise<void> {
  const gyp = join(await installNpm(NPM), 'package/node_modules/node-gyp/bin/node-gyp.js')
  const env = {
    PATH: userPath(node),
    JOBS: '1',
    BUILD_LIBRDKAFKA: '0',
    CXXFLAGS: `-O0 -I${librdkafka}/include/librdkafka`,
    LDFLAGS: `-L${librdkafka}/lib -Wl,--disable-new-dtags,-rpath,${librdkafka}/lib`,
    npm_config_nodedir: join(node, 'package'),
  }
  await runOk('node', [gyp, 'rebuild'], { cwd: folder, env, timeoutMs })
}

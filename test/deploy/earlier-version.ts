/** An earlier commit of Highwater, taken from this repository's history. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { CLUSTER_ID } from '../harness/test-world.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterOptions } from '../harness/cluster.ts'
import { INSTALL_TIMEOUT_MS } from '../harness/install.ts'
import { cachedFolder } from '../harness/shared-folders.ts'
import type { Installed } from '../harness/install.ts'
import { freePorts, hasProgram, run, runOk, temporaryFolder } from '../harness/processes.ts'
import { commandSourceIn } from '../harness/checkouts.ts'

/** The release from which nodes and programs upgrade one by one. */
export const LAST_RELEASE = 'b41ef8a2'

/** The restarts of a rolling upgrade of three nodes. Until the last is upgraded, one can return. */
export const RESTARTS = [
  { id: 1, isUpgrade: true },
  { id: 2, isUpgrade: true },
  { id: 2, isUpgrade: false },
  { id: 2, isUpgrade: true },
  { id: 3, isUpgrade: true },
] as const

const NODES = 3

/** The package bundles these, so they are development dependencies. Its sources need them to run. */
const BUNDLED =
  /^(@bufbuild\/protobuf|@hono\/node-server|ajv|ajv-draft-04|avsc|hono|jsonc-parser|lossless-json|protobufjs)$/

/** Installs its sources, with the dependencies of its own lock file. The command is Node's argument. */
export async function installCommit(commit: string): Promise<Installed> {
  if (!(await hasProgram('git'))) return { missing: 'no git here' }
  if ((await run('git', ['cat-file', '-e', `${commit}^{commit}`])).code !== 0) {
    return { missing: `the history of this checkout lacks commit ${commit}` }
  }
  const folder = await cachedFolder(`commit-${commit}`, async (cwd) => {
    mkdirSync(cwd, { recursive: true })
    const archive = join(cwd, 'sources.tar')
    const paths = ['src', 'package.json', 'package-lock.json']
    await runOk('git', ['archive', '--output', archive, commit, ...paths])
    await runOk('tar', ['-xf', archive], { cwd })
    rmSync(archive)
    dropDevelopmentTools(join(cwd, 'package.json'))
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund']
    await runOk('npm', ['install', ...flags], { cwd, timeoutMs: INSTALL_TIMEOUT_MS })
  })
  return { command: [commandSourceIn(folder)] }
}

function dropDevelopmentTools(file: string): void {
  const manifest = JSON.parse(readFileSync(file, 'utf8')) as { devDependencies: object }
  const bundled = Object.entries(manifest.devDependencies).filter(([name]) => BUNDLED.test(name))
  writeFileSync(file, JSON.stringify({ ...manifest, devDependencies: Object.fromEntries(bundled) }))
}

/** Starts three nodes that `program` has formatted, each with an HTTP port and two log dirs. */
export async function startEarlier(
  program: string,
  options: Pick<ClusterOptions, 'hasDefaults' | 'settings' | 'settingsOf'>,
): Promise<HighwaterCluster> {
  const dataDir = temporaryFolder('upgrade')
  const httpPorts = await freePorts(NODES)
  const cluster = await HighwaterCluster.create({
    ...options,
    nodes: NODES,
    dataDir,
    program,
    settingsOf: (id, planned) => ({
      'http.listener': `127.0.0.1:${httpPorts[id - 1]}`,
      'log.dirs': `${dataDir}/node-${id},${dataDir}/second-${id}`,
      ...options.settingsOf?.(id, planned),
    }),
  })
  const formats = cluster.nodes.map(({ logDir, properties }) => {
    // The harness has formatted it with this version.
    rmSync(logDir, { recursive: true })
    const flags = [...properties].flatMap((pair) => ['--set', pair.join('=')])
    return runOk(process.execPath, [program, 'format', '--cluster-id', CLUSTER_ID, ...flags])
  })
  await Promise.all(formats)
  await cluster.start()
  return cluster
}

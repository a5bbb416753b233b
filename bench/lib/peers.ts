/** The libraries that the embedded log is compared with. They bring native builds, so they are installed only on demand, into the cache. */
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { projectRoot, run } from '../../test/harness/processes.ts'

const SOURCE = join(projectRoot, 'bench', 'peers', 'package.json')
const INSTALL_TIMEOUT_MS = 300_000

/** Where the peers are installed. */
export const peersFolder = join(projectRoot, '.cache', 'bench-peers')

/** Installs what is missing. Null, or why there are none here. */
export async function installPeers(): Promise<string | null> {
  mkdirSync(peersFolder, { recursive: true })
  copyFileSync(SOURCE, join(peersFolder, 'package.json'))
  const args = ['install', '--no-audit', '--no-fund', '--prefix', peersFolder]
  const { code, stderr } = await run('npm', args, { timeoutMs: INSTALL_TIMEOUT_MS })
  return code === 0 ? null : `npm install: exit ${code}: ${stderr.slice(-300)}`
}

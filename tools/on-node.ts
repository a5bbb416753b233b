/**
 * `node tools/on-node.ts VERSION SCRIPT [ARGUMENT...]` runs a script with another Node: `oldest`, `newest` or an exact version.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { installNode, NODES, userPath } from '../test/harness/nodes.ts'

const [name = '', ...args] = process.argv.slice(2)
const version = (NODES as Readonly<Record<string, string>>)[name] ?? name
if (args.length === 0) {
  console.error('Cannot run on another Node: wanted are a version and a script')
  process.exit(2)
}
const folder = await installNode(version)
console.log(`# on Node ${version}`)
const { status } = spawnSync(join(folder, 'node'), args, {
  stdio: 'inherit',
  env: { ...process.env, PATH: userPath(folder) },
})
process.exit(status ?? 1)

/**
 * npm runs this after `npm ci` and `npm install` in a checkout, where it has nothing to do, and for a project that depends on highwater
 * by a git URL or a folder: there it builds what the package consists of. Plain JavaScript, because Node runs no TypeScript inside `node_modules`.
 */
import { execSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '..')

/** npm says in which project it was started: this one is a checkout, which runs its sources. */
function isCheckout() {
  const project = process.env['npm_config_local_prefix']
  return project === undefined || realpathSync(project) === realpathSync(root)
}

if (!isCheckout()) execSync('npm run build', { cwd: root, stdio: 'inherit' })

/** Runs an example: from the sources in a working copy, from the built package elsewhere. `node examples/run.js kv [directory]` */
import { spawn } from 'node:child_process'
import { cpSync, existsSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'

/** The services, with the packages that each needs to start. */
const SERVICES = new Map([
  ['billing', []],
  ['shop', ['fastify', '@platformatic/kafka']],
  ['wallet', ['fastify']],
])
const NAMES = ['kv', 'pages', 'cache', 'outbox', 'leader', ...SERVICES.keys()]
const [name = '', ...args] = process.argv.slice(2)
if (!NAMES.includes(name)) refuse(`name one of ${NAMES.join(', ')}`)

const isWorkingCopy = existsSync(join(import.meta.dirname, '../src/storage/log'))
const flags = isWorkingCopy ? ['--conditions=highwater-source'] : []
const folder = join(import.meta.dirname, name)
const main = SERVICES.has(name) ? join(serviceFolder(), 'main.ts') : join(folder, 'main.js')
const child = spawn(process.execPath, [...flags, main, ...args], { stdio: 'inherit' })
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM']))
  process.on(signal, () => child.kill(signal))
child.on('exit', (code) => process.exit(code ?? 1))

/** Node runs no TypeScript inside `node_modules`, so a project gets a copy of its own. */
function serviceFolder() {
  if (isWorkingCopy) return folder
  const copy = resolve(`${name}-example`)
  const packages = SERVICES.get(name) ?? []
  try {
    for (const each of packages) createRequire(copy).resolve(each)
  } catch {
    refuse(`first run 'npm install ${packages.join(' ')}'`)
  }
  if (!existsSync(copy)) {
    cpSync(folder, copy, { recursive: true })
    writeFileSync(join(copy, 'package.json'), '{ "type": "module" }\n')
    console.log(`Copied the ${name} to ${copy}`)
  }
  return copy
}

/** @param {string} advice */
function refuse(advice) {
  console.error(`Cannot run the example: ${advice}`)
  process.exit(2)
}

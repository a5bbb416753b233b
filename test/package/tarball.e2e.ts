/** The packed tarball in an empty project: what somebody gets who installs it. */
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { beforeAll, describe, expect, it } from 'vitest'
import { Child, freePorts, projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'
import { START_TIMEOUT_MS } from './checks.ts'
import { bareProject } from './installed.ts'

const EXAMPLES = ['kv', 'pages', 'cache', 'outbox']

let project = ''

beforeAll(async () => {
  project = (await bareProject()).folder
  write('program.mjs', `import { openLog, LogError } from 'highwater/log'\n${PROGRAM}`)
})

function write(name: string, text: string): void {
  writeFileSync(join(project, name), text)
}

/** Runs a file of the project; what it printed. */
async function node(...args: string[]): Promise<string> {
  const { stdout } = await runOk(process.execPath, args, { cwd: project })
  return stdout
}

function startNode(settings: readonly string[], env: Record<string, string> = {}): Child {
  const sets = settings.flatMap((setting) => ['--set', setting])
  const args = ['node_modules/highwater/bin/highwater.cjs', 'start', ...sets]
  return new Child(process.execPath, args, { cwd: project, env })
}

const PROGRAM = `
const main = async () => {
  const log = await openLog(process.argv[2])
  const { offset, durable } = log.append('hello')
  await durable
  for await (const record of log.iterate()) console.log(record.offset, String(record.value))
  await log.close()
  const refused = await openLog('').catch((error) => error)
  console.log(refused instanceof LogError, refused.code, offset)
}
main()
`

describe('highwater/log', () => {
  it('works from an ES module and from CommonJS, on the same files', async () => {
    write('program.cjs', `const { openLog, LogError } = require('highwater/log')\n${PROGRAM}`)
    expect(await node('program.mjs', 'shared')).toBe('0 hello\ntrue INVALID 0\n')
    expect(await node('program.cjs', 'shared')).toBe('0 hello\n1 hello\ntrue INVALID 1\n')
  })

  it('has the same LogError for `instanceof` as the replicated log, in both module systems', async () => {
    write(
      'errors.mjs',
      `import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
const copies = []
for (const name of ['highwater/log', 'highwater/log/replicated'])
  copies.push(await import(name), createRequire(import.meta.url)(name))
for (const { openLog } of copies) {
  const error = await openLog('', {}).catch((error) => error)
  console.log(copies.filter(({ LogError }) => error instanceof LogError).length)
  class Own extends copies[0].LogError {}
  assert(!(error instanceof Own) && new Own('FAILED', '') instanceof Own)
}
for (const other of [null, 'text', Object.assign(new Error(), { name: 'LogError' })])
  assert(!(other instanceof copies[0].LogError))
`,
    )
    expect(await node('errors.mjs')).toBe('4\n'.repeat(4))
  })

  it('has a backup in an entry point of its own, which takes a log of either module system', async () => {
    const body = `
const main = async (name) => {
  const url = pathToFileURL(mkdtempSync('store-')).href
  const log = await openLog(name)
  const backup = await startBackup(log, { url })
  await log.commit('hello')
  await backup.close()
  await log.close()
  await restoreLog(name + '-restored', { url })
  const restored = await openLog(name + '-restored')
  for await (const record of restored.iterate()) console.log(record.offset, String(record.value))
  await restored.close()
  const refused = await restoreLog(name, { url }).catch((error) => error)
  console.log(refused instanceof BackupError, refused.code)
}
main(process.argv[2])
`
    const names = '{ BackupError, restoreLog, startBackup }'
    const head = `import { mkdtempSync } from 'node:fs'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { openLog } from 'highwater/log'
`
    write('backup-esm.mjs', `${head}import ${names} from 'highwater/log/backup'\n${body}`)
    const required = `const ${names} = createRequire(import.meta.url)('highwater/log/backup')`
    write('backup-cjs.mjs', `${head}${required}\n${body}`)
    expect(await node('backup-esm.mjs', 'by-esm')).toBe('0 hello\ntrue NOT_EMPTY\n')
    expect(await node('backup-cjs.mjs', 'by-cjs')).toBe('0 hello\ntrue NOT_EMPTY\n')
  })

  it('has types for both, and so has highwater/protocol', async () => {
    const body = `
const use = async (): Promise<number> => {
  const log: Log = await openLog('x', { segmentBytes: 1024, onEvent: ({ event }) => void event })
  const { offset, durable } = log.append({ key: 'k', value: new Uint8Array(1) })
  await durable
  for await (const { value } of log.tail(offset, { durable: true })) return value?.length ?? 0
  // @ts-expect-error there is no such option
  await openLog('x', { segmentByte: 1 })
  const counter = await openStateMachine('y', {
    initial: () => ({ total: 0 }),
    apply: (state, amount: number) => (state.total += amount),
  })
  // @ts-expect-error a change is a number
  await counter.commit('1')
  return (await counter.commit(log.recovery.cut?.sizeBytes ?? 0)) + counter.state.total
}
`
    write(
      'esm.mts',
      `import { openLog, openStateMachine, type Log } from 'highwater/log'\n${body}\nexport { use }\n`,
    )
    write(
      'backup.mts',
      `import { openLog } from 'highwater/log'\nimport { startBackup } from 'highwater/log/backup'\nawait startBackup(await openLog('x'), { url: 'y' })\n`,
    )
    write(
      'protocol.mts',
      `import { errorCodes } from 'highwater/protocol'\n// @ts-expect-error there is no such code\nerrorCodes.NOPE\n`,
    )
    write(
      'cjs.cts',
      `import log = require('highwater/log')\nimport openLog = log.openLog\nimport openStateMachine = log.openStateMachine\ntype Log = log.Log\n${body}\nexport = use\n`,
    )
    const settings = { strict: true, module: 'nodenext', target: 'es2024', noEmit: true }
    const types = join(projectRoot, 'node_modules', '@types')
    const compilerOptions = { ...settings, typeRoots: [types], types: ['node'] }
    write('tsconfig.json', JSON.stringify({ compilerOptions, include: ['*.mts', '*.cts'] }))
    await runOk('npx', ['tsc', '-p', project])
  })

  it('loads nothing of the server', async () => {
    // Whatever is loaded passes these hooks, or `getBuiltinModule`.
    write(
      'graph.mjs',
      `import { registerHooks } from 'node:module'
const loaded = new Set()
registerHooks({
  resolve: (specifier, context, next) => {
    const found = next(specifier, context)
    loaded.add(found.url.replace(/.*node_modules\\//, ''))
    return found
  },
})
const { getBuiltinModule } = process
process.getBuiltinModule = (id) => (loaded.add(id), getBuiltinModule(id))
const { openLog } = await import('highwater/log')
const log = await openLog('graph')
await log.append('x').durable
await log.close()
console.log(JSON.stringify([...loaded]))
`,
    )
    const loaded = JSON.parse(await node('graph.mjs')) as string[]
    const own = loaded.filter((url) => url.startsWith('highwater/'))
    expect(own).toEqual(['highwater/dist/log/index.js'])
    const others = loaded.filter((url) => !url.startsWith('highwater/'))
    const builtin = /^node:(buffer|crypto|fs|module|path|timers|tty)$/
    const small = /^(properties-file|fs-native-extensions\/(prebuilds|package\.json$))/
    expect(others.filter((url) => !builtin.test(url) && !small.test(url))).toEqual([])
  })
})

it.each(['await import', 'require'])('loads the store at its first use, after %s', async (load) => {
  const name = `store-${load.replace(' ', '-')}`
  write(
    `${name}.cjs`,
    `async function main() {
  const { openStore, LogError, TransactionError } = ${load}('highwater/log')
  const store = await openStore('${name}', { tables: ['a'] })
  const errorOf = (work) => store.transact(work).catch((error) => error)
  await store.transact((tx) => tx.set('a', 'b', 1))
  console.log(JSON.stringify([
    store.read((view) => view.get('a', 'b')),
    (await errorOf((tx) => tx.refuse('no'))) instanceof TransactionError,
    (await errorOf((tx) => tx.set('a', 'b', NaN))) instanceof LogError,
  ]))
  await store.close()
}
main()
`,
  )
  expect(JSON.parse(await node(`${name}.cjs`))).toEqual([1, true, true])
})

describe('the examples', () => {
  it.each(EXAMPLES)('%s runs as an ES module', async (name) => {
    write(`${name}.mjs`, `import 'highwater/examples/${name}/main.js'\n`)
    expect(await node(`${name}.mjs`, `data-${name}`)).not.toBe('')
  })

  it.each(EXAMPLES)('%s runs from CommonJS', async (name) => {
    write(
      `${name}.cjs`,
      `const example = require('highwater/examples/${name}/${name}.js')
const { openLog } = require('highwater/log')
const path = 'cjs-${name}'
const programs = {
  kv: async () => {
    const store = await example.openStore(path)
    await store.set('a', '1')
    console.log(store.get('a'))
    await store.close()
  },
  pages: async () => {
    const pages = await example.openPages(path)
    await pages.write([{ page: 3, at: 5, bytes: Buffer.from('1') }])
    console.log(String(pages.read(3, 5, 1)))
    await pages.close()
  },
  cache: async () => {
    const cache = await example.openCache(path, { fsync: 'always' })
    console.log(await cache.incr('a'))
    await cache.close()
  },
  outbox: async () => {
    const { promise, resolve } = Promise.withResolvers()
    const outbox = await example.openOutbox(path, { deliver: async ({ order }) => resolve(order.id) })
    await outbox.place({ id: 1, customer: 'c' })
    console.log(await promise)
    await outbox.close()
  },
}
programs.${name}().then(async () => {
  // The files are a log of the other build as well.
  const readOnly = ${name === 'kv' || name === 'outbox'} // only their state machines may write
  const log = await openLog(path + '${name === 'pages' ? '/redo' : ''}', { readOnly })
  console.log(readOnly ? log.end > 0 : log.recovery.clean)
  await log.close()
})
`,
    )
    expect(await node(`${name}.cjs`)).toBe('1\ntrue\n')
  })

  it('run by their scripts in the installed package', async () => {
    const cwd = join(project, 'node_modules', 'highwater')
    for (const name of EXAMPLES) {
      const path = join(project, `script-${name}`)
      await runOk('npm', ['run', '-s', `example:${name}`, '--', path], { cwd })
    }
    expect(readdirSync(join(cwd, 'examples'))).not.toContain('crash')
  })
})

it('has the files that an installation on a server needs', () => {
  const deploy = readdirSync(join(project, 'node_modules', 'highwater', 'deploy'), {
    recursive: true,
  })
  const needed = [join('systemd', 'highwater.service'), join('monitoring', 'alerts.yaml')]
  expect(deploy).toEqual(expect.arrayContaining(needed))
})

describe('the command', () => {
  it('dumps what an embedded log has written', async () => {
    await node('program.mjs', 'dumped')
    const file = 'dumped/log-0/00000000000000000000.log'
    const { stdout } = await runOk('npx', ['--no-install', 'highwater', 'dump', file, '-r'], {
      cwd: project,
    })
    expect(stdout).toContain('hello')
  })
})

describe('a node', () => {
  it('leaves its compiled code for the start after a crash', async () => {
    const cache = temporaryFolder('compiled')
    const settings = ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listener=', 'log.dirs=killed']
    const child = startNode(settings, { NODE_COMPILE_CACHE: cache })
    try {
      await child.waitForOutput(/is ready/, START_TIMEOUT_MS)
      await expect.poll(() => readdirSync(cache, { recursive: true }).length).toBeGreaterThan(20)
    } finally {
      child.kill('SIGKILL')
      await child.ended
    }
  })
})

it('has the entry of the threads that check batches', () => {
  expect(readdirSync(join(project, 'node_modules/highwater/dist/summaries'))).toContain('worker.js')
})

describe('the backup', () => {
  it('is in the package, with its worker thread', async () => {
    expect(readdirSync(join(project, 'node_modules/highwater/dist/backup'))).toContain('worker.js')
    const url = `backup.url=${pathToFileURL(temporaryFolder('backup')).href}`
    const settings = ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listener=', 'log.dirs=backed-up']
    const child = startNode([...settings, url])
    try {
      await child.waitForOutput(/The backup works/, START_TIMEOUT_MS)
    } finally {
      await child.stop()
    }
  })
})

describe('the web console', () => {
  it('is in the package, with its page and its worker thread', async () => {
    const [kafka, http] = await freePorts(2)
    const settings = [`listeners=PLAINTEXT://127.0.0.1:${kafka}`, `http.listener=127.0.0.1:${http}`]
    const child = startNode(settings)
    try {
      await child.waitForOutput(/^Console: /m, START_TIMEOUT_MS)
      const origin = `http://127.0.0.1:${http}`
      const script = /src="(.*?)"/.exec(await (await fetch(origin)).text())?.[1]
      expect(await (await fetch(`${origin}/${script}`)).text()).toContain('The walk of a record')
      const headers = { origin, 'content-type': 'application/json' }
      const answer = await fetch(`${origin}/console/ask/doctor`, {
        method: 'POST',
        headers,
        body: '{}',
      })
      expect(await answer.json()).toMatchObject({ unknown: [] })
    } finally {
      await child.stop()
    }
  })
})

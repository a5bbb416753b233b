/** What somebody does with an installed highwater: the library, the command, a node, a client with each codec. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'

import { Child, freePorts, run, runOk, type Finished } from '../harness/processes.ts'
import { codecs, type Codec } from '../clients/context.ts'
import type { Project } from './project.ts'

/** A name that this Node lacks is undefined in the build, and would fail only when it is used. */
const IMPORTS = `
import { readdirSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
const dist = dirname(dirname(fileURLToPath(import.meta.resolve('highwater/log'))))
const files = readdirSync(dist, { recursive: true }).filter((name) => name.endsWith('.js'))
let count = 0
for (const file of files) {
  const text = readFileSync(dist + '/' + file, 'utf8')
  const imports = /^(?:import|const) .*?\\{(.*?)\\} (?:from |= process.getBuiltinModule\\()"(node:.*?)"/gm
  for (const [, names, builtin] of text.matchAll(imports)) {
    const found = await import(builtin)
    for (const name of names.split(',').map((each) => each.trim().split(/[ :]/)[0])) {
      count++
      if (!(name in found)) console.log(file, 'imports', name, 'of', builtin)
    }
  }
}
console.log(count > 50)
`

const LIBRARY = `
const main = async () => {
  const log = await openLog('embedded-' + process.version)
  await log.commit('hello')
  for await (const { offset, value } of log.iterate()) console.log(offset, String(value))
  const second = await openLog('embedded-' + process.version).catch((error) => error)
  console.log(second instanceof LogError, second.code)
  await log.close()
}
main()
`

/** Copies the folder of its open log, and then starts itself a second time. */
const COPIER = `
import { execFileSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { openLog } from 'highwater/log'
const log = await openLog('copied').catch((error) => console.log(error.code))
if (log && process.argv[2] !== 'second') {
  cpSync('copied', 'copy', { recursive: true })
  execFileSync('node', ['copier.mjs', 'second'], { stdio: 'inherit' })
}
await log?.close()
`

/** fcntl's lock on the whole file, which Apache Kafka takes through Java. */
const FCNTL = `import fcntl, sys
file = open(sys.argv[1], 'r+b')
try: fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
except OSError: print('kept out', flush=True); sys.exit()
print('held', flush=True); sys.stdin.read()`

/** Enough for an emulated processor on a busy machine. */
export const START_TIMEOUT_MS = 300_000

export async function importsExist(project: Project): Promise<void> {
  project.write('imports.mjs', IMPORTS)
  expect(await project.node('imports.mjs'), 'what Node lacks').toBe('true\n')
}

export async function libraryWorks(project: Project): Promise<void> {
  project.write('esm.mjs', `import { openLog, LogError } from 'highwater/log'\n${LIBRARY}`)
  project.write('cjs.cjs', `const { openLog, LogError } = require('highwater/log')\n${LIBRARY}`)
  expect(await project.node('esm.mjs')).toBe('0 hello\ntrue LOCKED\n')
  expect(await project.node('cjs.cjs')).toBe('0 hello\n1 hello\ntrue LOCKED\n')
}

/** One node of the project, its address and its data. */
export class InstalledNode {
  readonly bootstrap: string
  readonly #child: Child

  private constructor(bootstrap: string, child: Child) {
    this.bootstrap = bootstrap
    this.#child = child
  }

  static async start(project: Project, dataName: string): Promise<InstalledNode> {
    const [port] = await freePorts(1)
    const bootstrap = `127.0.0.1:${port}`
    const settings = [`listeners=PLAINTEXT://${bootstrap}`, 'http.listener=']
    const args = ['start', '--data', dataName, ...settings.flatMap((each) => ['--set', each])]
    const child = project.startHighwater(args)
    await child.waitForOutput(/^Highwater is ready/m, START_TIMEOUT_MS)
    return new InstalledNode(bootstrap, child)
  }

  get threads(): number {
    return readdirSync(`/proc/${this.#child.pid}/task`).length
  }

  async stop(): Promise<void> {
    const { code } = await this.#child.stop(START_TIMEOUT_MS)
    expect(code, this.#child.lastWords()).toBe(0)
  }
}

/** librdkafka sends what compression does not make smaller as it is. */
const FILLER = '.'.repeat(1000)

/** Both clients write with every codec. */
export async function codecsWork(project: Project, kcat?: readonly string[]): Promise<void> {
  const node = await InstalledNode.start(project, 'data-codecs')
  try {
    const at = ['--bootstrap', node.bootstrap]
    const topic = `codecs-${Date.now()}`
    succeeded(await project.highwater(['topic', 'create', topic, ...at]))
    const written: string[] = []
    for (const codec of codecs) {
      const clients: Record<string, (value: string) => Promise<Finished>> = {
        cli: (value) => project.highwater(['produce', topic, '-z', codec, ...at], value),
        ...(kcat && { kcat: (value) => kcatProduces(kcat, node.bootstrap, topic, codec, value) }),
      }
      for (const [client, produce] of Object.entries(clients)) {
        const value = `${client} ${codec} ${FILLER}`
        succeeded(await produce(`${value}\n`))
        written.push(value)
      }
    }
    const consumed = await project.highwater(['consume', topic, '--exit', ...at])
    succeeded(consumed)
    expect(consumed.stdout.trim().split('\n')).toEqual(written)
  } finally {
    await node.stop()
  }
}

/** Behaviour that depends on the version of Node, though the compiler cannot see it: the thread pool, JSON.parse, text decoders. */
export async function commandsWork(project: Project): Promise<void> {
  const node = await InstalledNode.start(project, 'data-commands')
  try {
    expect(node.threads, 'a pool of 16 threads').toBeGreaterThan(16)
    const topic = [`rows-${Date.now()}`, '--bootstrap', node.bootstrap]
    const row = '{"id":12345678901234567890,"city":"Zürich"}'
    project.write('rows.jsonl', Buffer.from(`\ufeff${row}\r\n`, 'utf16le'))
    succeeded(await project.highwater(['topic', 'create', ...topic]))
    succeeded(await project.highwater(['produce', ...topic, '--key-field', 'id', 'rows.jsonl']))
    const { stdout } = await project.highwater(['consume', ...topic, '--exit', '-f', '%k %s'])
    expect(stdout).toBe(`12345678901234567890 ${row}`)
  } finally {
    await node.stop()
  }
  succeeded(await project.highwater(['log', 'verify', 'data-commands']))
}

/** Their libraries are no dependencies: the package has them in chunks of its own. */
export async function schemasWork(project: Project): Promise<void> {
  const schemas = {
    'key.proto': 'syntax = "proto3"; message Key { int64 id = 1; }',
    'value.avsc': '{"type":"array","items":"long"}',
  }
  for (const [name, text] of Object.entries(schemas)) project.write(name, text)
  const line = '{"id":"9007199254740993"}=[9007199254740993]'
  project.write('typed.txt', line)
  const node = await InstalledNode.start(project, 'data-schemas')
  try {
    const topic = [`typed-${Date.now()}`, '--bootstrap', node.bootstrap]
    const flags = ['--key-schema', 'key.proto', '--value-schema', 'value.avsc']
    succeeded(await project.highwater(['produce', ...topic, ...flags, '-K=', 'typed.txt']))
    const consume = ['consume', ...topic, '--exit', '-f']
    expect((await project.highwater([...consume, '%K %S'])).stdout).toBe('9 10')
    expect((await project.highwater([...consume, '%k=%s', ...flags])).stdout).toBe(line)
  } finally {
    await node.stop()
  }
}

function kcatProduces(
  kcat: readonly string[],
  bootstrap: string,
  topic: string,
  codec: Codec,
  value: string,
): Promise<Finished> {
  const [file = '', ...args] = kcat
  return run(file, [...args, '-b', bootstrap, '-P', '-t', topic, '-z', codec], { stdin: value })
}

/** Neither Highwater nor Apache Kafka takes a log dir that is in use. */
export async function locksWork(project: Project): Promise<void> {
  const lock = join(project.folder, 'data-locks', '.lock')
  const node = await InstalledNode.start(project, 'data-locks')
  try {
    await isKeptOut(project)
    expect((await runOk('python3', ['-c', FCNTL, lock])).stdout).toBe('kept out\n')
  } finally {
    await node.stop()
  }
  const holder = new Child('python3', ['-c', FCNTL, lock])
  await holder.waitForOutput(/held/, START_TIMEOUT_MS)
  await isKeptOut(project)
  holder.endStdin()
  await holder.ended
  project.write('copier.mjs', COPIER)
  expect(await project.test(['copier.mjs']), 'the lock outlasts a copy').toBe('LOCKED\n')
}

async function isKeptOut(project: Project): Promise<void> {
  const [port] = await freePorts(1)
  const settings = ['--set', `listeners=PLAINTEXT://127.0.0.1:${port}`, '--set', 'http.listener=']
  const { code, stderr } = await project.highwater(['start', '--data', 'data-locks', ...settings])
  expect(stderr, 'a second node is kept out').toContain('another process')
  expect(code).toBe(1)
}

export function succeeded(finished: Finished): void {
  expect(finished.code, finished.stderr).toBe(0)
}

/** Starts programs with the runtime that runs this file, and stops them as a user does. */
import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

export const isWindows = process.platform === 'win32'

const runtime = ['deno', 'bun', 'node'].find((name) => name in process.versions)
export const runtimeName = `${runtime} ${process.versions[runtime]}`

/** What comes before a file's name, for the runtime to run it as a script or as a test. */
export const { asScript, asTest } = {
  node: { asScript: [], asTest: ['--test', '--test-reporter=tap'] },
  bun: { asScript: [], asTest: ['test', '--timeout=60000'] },
  deno: { asScript: ['run', '-A'], asTest: ['test', '-A', '--no-check'] },
}[runtime]

const WAIT_MS = 180_000
const running = new Set()

export class Program {
  stdout = ''
  /** Both streams. */
  output = ''
  /** The exit code, or the signal that ended it. Undefined while it runs. */
  status
  #child

  constructor(args, stdin = '') {
    this.#child = spawn(process.execPath, args, {
      env: { ...process.env, NO_COLOR: '1' },
      // A process group of its own, or on Windows a console: Ctrl-C must not reach this process.
      detached: !isWindows,
      windowsHide: true,
    })
    running.add(this)
    this.#child.stdout.setEncoding('utf8').on('data', (text) => {
      this.stdout += text
      this.output += text
    })
    this.#child.stderr.setEncoding('utf8').on('data', (text) => (this.output += text))
    this.#child.on('close', (code, signal) => {
      this.status = code ?? signal
      running.delete(this)
    })
    this.#child.stdin.on('error', () => {}).end(stdin)
  }

  async prints(pattern) {
    await this.#until(String(pattern), () => pattern.test(this.output) || !running.has(this))
    if (!pattern.test(this.output)) throw new Error(`It did not print ${pattern}:\n${this.output}`)
  }

  /** Returns its stdout. */
  async endsWith(status) {
    await this.#until('its end', () => !running.has(this))
    if (this.status === status) return this.stdout
    throw new Error(`It ended with ${this.status}, not ${status}:\n${this.output}`)
  }

  /** As in a terminal, Ctrl-C reaches the program and all that it has started. */
  async pressCtrlC() {
    if (isWindows) await new Program(['ctrl-c.js', String(this.#child.pid)]).endsWith(0)
    else process.kill(-Number(this.#child.pid), 'SIGINT')
  }

  /** Ends it at once, with its children. On Windows those end with their parent. */
  kill() {
    try {
      process.kill(isWindows ? this.#child.pid : -Number(this.#child.pid), 'SIGKILL')
    } catch (error) {
      if (error.code !== 'ESRCH') throw error
    }
  }

  async #until(what, isDone) {
    await until(what, isDone).catch((error) => {
      throw new Error(`${error.message}. It printed:\n${this.output}`)
    })
  }
}

/** Starts the `highwater` command. */
export function highwater(args, stdin) {
  const command = join('node_modules', 'highwater', 'bin', 'highwater.cjs')
  return new Program([...asScript, command, ...args], stdin)
}

export function killAll() {
  for (const program of running) program.kill()
}

export async function until(what, isDone) {
  const endMs = Date.now() + WAIT_MS
  while (!(await isDone())) {
    if (Date.now() > endMs) throw new Error(`Waited ${WAIT_MS} ms in vain for ${what}`)
    await sleep(50)
  }
}

/** The first of `count` consecutive free ports, below the range of outgoing connections. */
export async function freePorts(count) {
  let first
  await until('free ports', async () => {
    first = randomInt(10_000, 32_000)
    const ports = Array.from({ length: count }, (_, index) => first + index)
    return (await Promise.all(ports.map(isFree))).every(Boolean)
  })
  return first
}

function isFree(port) {
  const server = createServer()
  return new Promise((resolve) => {
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/** The campaigns of a checkout and the seeds that they have played, as one JSON object a line. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import type { ProfileName } from '../simulations.ts'

/** What the user has asked for. */
export interface Goal {
  readonly profiles: readonly ProfileName[]
  readonly count: number | null
  readonly minutes: number | null
  /** The seeds that each profile gets, even beyond the count and the time. */
  readonly min: number
  readonly since: string | null
}

export interface Beginning {
  readonly goal: Goal
  /** Each profile plays consecutive seeds, because many choose by a remainder, such as one in eight. */
  readonly firstSeeds: Readonly<Partial<Record<ProfileName, number>>>
}

export interface Job {
  readonly profile: ProfileName
  readonly seed: number
}

export interface Played extends Job {
  readonly commit: string
  readonly cpuMs: number
  /** How long the campaign had run when the seed ended. */
  readonly elapsedMs: number
  readonly failure: string | null
}

export class Journal {
  readonly #path: string
  readonly #lockPath: string
  /** Of the last campaign. */
  beginning: Beginning | null = null
  played: Played[] = []
  /** The seed after all that any campaign has played. */
  readonly seedEnds = new Map<ProfileName, number>()

  /** Throws if another campaign runs in this folder, which would play the same seeds. */
  constructor(dir: string) {
    this.#path = join(dir, 'journal.jsonl')
    this.#lockPath = join(dir, 'pid')
    mkdirSync(dir, { recursive: true })
    const holder = Number(textOf(this.#lockPath))
    if (holder > 0 && isRunning(holder))
      throw new Error(`Process ${holder} runs a campaign here. If not, delete ${this.#lockPath}`)
    writeFileSync(this.#lockPath, String(process.pid))
    const text = textOf(this.#path)
    // A crash may have torn the last line.
    const whole = text.slice(0, text.lastIndexOf('\n') + 1)
    if (whole !== text) truncateSync(this.#path, Buffer.byteLength(whole))
    for (const line of whole.split('\n').slice(0, -1))
      this.#apply(JSON.parse(line) as Beginning | Played)
  }

  add(entry: Beginning | Played): void {
    appendFileSync(this.#path, `${JSON.stringify(entry)}\n`)
    this.#apply(entry)
  }

  close(): void {
    rmSync(this.#lockPath, { force: true })
  }

  #apply(entry: Beginning | Played): void {
    if ('goal' in entry) {
      this.beginning = entry
      this.played = []
      return
    }
    const { profile, seed } = entry
    this.played.push(entry)
    this.seedEnds.set(profile, Math.max(seed + 1, this.seedEnds.get(profile) ?? 0))
  }
}

function textOf(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

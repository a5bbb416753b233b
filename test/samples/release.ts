/** What a story needs of a version of Highwater, so that it runs on a released commit and on the sources. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

import type * as io from '#foundation/io'
import type * as log from '#libraries/embedded-log'
import type * as backup from '#libraries/log-backup'
import type * as queue from '#libraries/queue/package'
import type * as replicatedClasses from '#libraries/replicated-log/client'
import type * as replicated from '#libraries/replicated-log/package'
import type * as node from '#app/node'
import type * as embeddedNode from '#app/node/embedded'

interface Modules {
  'archive/embedded': typeof backup
  embedded: typeof log
  io: typeof io
  node: typeof node
  'node/embedded': typeof embeddedNode
  'queue/package': typeof queue
  'replicated/client': typeof replicatedClasses
  'replicated/package': typeof replicated
}

/** Where each module lies now. Up to 0.8 it lay directly in `src`, and up to 0.6 the embedded log lay in `log`. */
const DIRECTORIES: Readonly<Record<keyof Modules, string>> = {
  'archive/embedded': 'libraries/log-backup',
  embedded: 'libraries/embedded-log',
  io: 'foundation/io',
  node: 'app/node',
  'node/embedded': 'app/node/embedded',
  'queue/package': 'libraries/queue/package',
  'replicated/client': 'libraries/replicated-log/client',
  'replicated/package': 'libraries/replicated-log/package',
}

export interface Scene {
  /** The number of the release that writes the sample, or has written it. README.md lists them. */
  readonly format: number
  /** Where the sample's files lie. */
  readonly folder: string
  /** The `src` of the version that runs. */
  readonly sources: string
  /** Runs that version's `highwater`, and resolves with its output. */
  readonly command: (...args: string[]) => Promise<string>
}

export interface Story {
  /** The first format that has it. */
  readonly since: number
  write(scene: Scene): Promise<void>
  /** Reads the sample, goes on writing, and reads again. The result is JSON, and the same in each run. */
  ask(scene: Scene): Promise<object>
}

export function load<Module extends keyof Modules>(
  scene: Scene,
  module: Module,
): Promise<Modules[Module]> {
  const entries = [DIRECTORIES[module], module, `log/${module}`].map((directory) =>
    join(scene.sources, directory, 'index.ts'),
  )
  return import(pathToFileURL(entries.find((entry) => existsSync(entry)) ?? '').href)
}

/** Stores an event, in the releases of formats 8 and 9. Later ones have no `tx.emit`. */
export function emit(tx: object, event: unknown): void {
  ;(tx as { emit?(event: unknown): void }).emit?.(event)
}

/** Every sample is written at this time, and opened an hour later, so nothing in it ever expires. */
export const WRITTEN_MS = Date.UTC(2024, 0, 15, 12)
export const OPENED_MS = WRITTEN_MS + 3_600_000

/** Lets this thread's wall clock run on from `nowMs`. Returns the function that undoes it. */
export function setClock(nowMs: number): () => void {
  const { now } = Date
  const shiftMs = nowMs - now()
  Date.now = () => now() + shiftMs
  return () => (Date.now = now)
}

export async function listOf<T, U>(items: AsyncIterable<T>, pick: (item: T) => U): Promise<U[]> {
  const all: U[] = []
  for await (const item of items) all.push(pick(item))
  return all
}

/** The code with which a call is refused. */
export function refusalOf(call: Promise<{ close(): Promise<void> } | void>): Promise<string> {
  return call.then(
    async (opened) => (await opened?.close(), 'not refused'),
    (error: { code: string }) => error.code,
  )
}

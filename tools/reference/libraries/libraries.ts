/**
 * The package's entry points with their exports. TypeDoc and API Extractor are built on the
 * JavaScript compiler, which TypeScript 7 no longer has, so this asks the new compiler directly.
 */
import { join } from 'node:path'
import { API } from 'typescript/sync'

import manifest from '../../../package.json' with { type: 'json' }
import { present } from '#foundation/base'
import { ExportReader, exportsOf } from './declarations.ts'
import type { Export } from './declarations.ts'

const ROOT = join(import.meta.dirname, '../../..')

export interface EntryPoint {
  /** What follows `highwater/`. */
  readonly name: string
  readonly source: string
  /** Another entry point, from which a program takes some of the types. */
  readonly buildsOn?: string | undefined
}

export interface Library extends EntryPoint {
  readonly exports: readonly Export[]
}

const BUILDS_ON: Readonly<Record<string, string>> = { 'log/backup': 'log', testing: 'protocol' }

export const ENTRY_POINTS: readonly EntryPoint[] = Object.entries(manifest.exports).flatMap(
  ([key, target]) => {
    if (typeof target === 'string') return []
    const name = key.slice('./'.length)
    const path =
      'highwater-source' in target ? target['highwater-source'] : `src/kafka/${name}/index.ts`
    return { name, source: join(ROOT, path), buildsOn: BUILDS_ON[name] }
  },
)

export function pageNameOf(entryPoint: string): string {
  return entryPoint.replace('/', '-')
}

let ours: readonly Library[] | undefined

/** The first call reads all libraries, because loading the project is most of the work. */
export function libraryNamed(name: string): Library {
  ours ??= readLibraries(join(ROOT, 'tsconfig.build.json'), ENTRY_POINTS)
  return present(
    ours.find((it) => it.name === name),
    `${name} is an entry point`,
  )
}

export function readLibraries(config: string, entryPoints: readonly EntryPoint[]): Library[] {
  const api = new API({ cwd: ROOT })
  try {
    const project = present(api.createSnapshot({ openProjects: [config] }).getProjects()[0], config)
    const symbols = new Map(entryPoints.map((it) => [it.name, exportsOf(project, it.source)]))
    return entryPoints.map((entryPoint) => {
      const own = symbols.get(entryPoint.name) ?? []
      const names = new Map([...(symbols.get(entryPoint.buildsOn ?? '') ?? []), ...own])
      const exports = own
        // The protocol's page lists its hundreds of messages from their schemas.
        .filter(
          ([symbol]) => !symbol.declarations[0]?.path.includes('/src/kafka/protocol/messages/'),
        )
        .map(([symbol, name]) => new ExportReader(project.checker, names).read(symbol, name))
      return { ...entryPoint, exports }
    })
  } finally {
    api.close()
  }
}

/** Throws if a signature names a type that a program cannot import. */
export function checkTypesExported({ source, exports }: Library): void {
  const missing = exports.flatMap(({ name, unexported }) =>
    Array.from(unexported, (type) => `\n  ${type}, for ${name}`),
  )
  if (missing.length > 0) throw new Error(`Export these types from ${source}:${missing.join('')}`)
}

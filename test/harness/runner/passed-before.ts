/**
 * `.ci/run` runs `npm test`, and then the depth `ci`. Most files would do the very same twice. So the
 * first run lists them in the file `TEST_PASSED_LIST`, and the second takes their results from there.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { TestModule } from 'vitest/node'

import { depth } from '../depth.ts'

interface PassedFile {
  readonly path: string
  readonly testCount: number
}

const LIST = process.env['TEST_PASSED_LIST']
/** `file-setup.ts` sets the runs of fast-check by the depth. */
const READS_DEPTH = /\/depth\.ts'|'fast-check'|TEST_DEPTH/
/** It is false at both depths. */
const IMPORT_OF_IS_LONG = /^import \{ isLong \} from .*/m

export const passedBefore: readonly PassedFile[] =
  LIST !== undefined && depth === 'ci'
    ? (JSON.parse(readFileSync(LIST, 'utf8')) as PassedFile[])
    : []

export function listPassed(files: readonly TestModule[]): void {
  if (LIST === undefined || depth !== 'quick') return
  const sources = new Map<string, Source>()
  const passed = files.flatMap((file): PassedFile[] => {
    const tests = [...file.children.allTests()]
    const isDone = file.ok() && tests.every((test) => test.result().state === 'passed')
    if (!isDone || dependsOnDepth(file.moduleId, sources)) return []
    return [{ path: file.relativeModuleId, testCount: tests.length }]
  })
  writeFileSync(LIST, JSON.stringify(passed))
}

interface Source {
  readonly readsDepth: boolean
  /** The modules that it imports, or names as a program. */
  readonly uses: readonly string[]
}

/** Whether the file, or any that it uses, can tell `ci` from `quick`. `sources` is a cache. */
export function dependsOnDepth(file: string, sources = new Map<string, Source>()): boolean {
  const reached = new Set([file])
  for (const path of reached) {
    const source = sources.get(path) ?? readSource(path)
    sources.set(path, source)
    if (source.readsDepth) return true
    for (const used of source.uses) reached.add(used)
  }
  return false
}

function readSource(path: string): Source {
  const text = readFileSync(path, 'utf8').replace(IMPORT_OF_IS_LONG, '')
  const names = text.match(/(?<=')[\w./-]+\.tsx?(?=')/g) ?? []
  const uses = names.map((name) => join(dirname(path), name)).filter((it) => existsSync(it))
  return { readsDepth: READS_DEPTH.test(text), uses }
}

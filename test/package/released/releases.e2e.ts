/** A program that was written for the last release keeps compiling and running. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { installFromNpm } from '../../harness/install.ts'
import { projectRoot, run, temporaryFolder } from '../../harness/processes.ts'
import { bareProject } from '../installed.ts'
import { findBreaks } from './compare.ts'
import { describePackage, TYPE_ROOTS } from './describe.ts'
import { breaksOfReleases } from './releases.ts'

const LISTENER = `import type { Queue } from 'highwater/queue'
export const listen = (queue: Queue) => process.on('SIGTERM', queue.close.bind(queue))`

// Each line of breaks.txt needs its upgrade step in the changelog. A release empties that file.
test('the package keeps every export, member and signature of the last release, except those listed', async () => {
  const { folder } = await bareProject()
  const now = await describePackage(join(folder, 'node_modules/highwater'))
  const listed = readFileSync(join(import.meta.dirname, 'breaks.txt'), 'utf8')
  expect(breaksOfReleases(now)).toEqual(listed.split('\n').filter(Boolean))
})

async function expectProgramsCompile(bin: string): Promise<void> {
  const project = await bareProject()
  const code = readFileSync(join(import.meta.dirname, 'own-disk.ts'), 'utf8').replaceAll(
    /'#.*'/g,
    "'highwater/log'",
  )
  const programs = {
    'disk.mts': code,
    'disk.cts': code,
    'listener.mts': LISTENER,
  }
  for (const [name, text] of Object.entries(programs)) project.write(name, text)
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    lib: ['esnext'],
    noEmit: true,
    skipLibCheck: true,
    types: ['node'],
    typeRoots: TYPE_ROOTS,
  }
  project.write('tsconfig.json', JSON.stringify({ compilerOptions, files: Object.keys(programs) }))
  expect(await run(join(bin, 'tsc'), ['-p', project.folder])).toMatchObject({ code: 0, stdout: '' })
}

test('programs with a disk of their own compile', () =>
  expectProgramsCompile(join(projectRoot, 'node_modules/.bin')))

test('those programs compile with TypeScript 5', { tags: 'long' }, async () =>
  expectProgramsCompile(await installFromNpm(['typescript@5.9.3'])),
)

/** A function's type before and after, and the break. */
const CHANGES: ReadonlyArray<readonly [string, string, string | null]> = [
  ['(a: { x?: 1; y?: 1 }) => void', '(a: { x?: 1 }) => void', '(argument 1).y is gone'],
  ['(a: { x?: 1 }) => void', '(a: { x?: 1; y: 1 }) => void', '(argument 1).y is now required'],
  ['(a: string | number) => void', '(a: string) => void', '(argument 1) is no longer number'],
  ['(a: readonly 1[]) => void', '(a: 1[]) => void', '(argument 1) is no longer ReadonlyArray'],
  ['() => void', '(a: string) => void', ' has other parameters'],
  ['() => number', '() => Promise<number>', '() can now be Promise'],
  ['() => Promise<{ x: 1 }>', '() => Promise<{ x?: 1 }>', '().x can now be undefined'],
  ['() => "A" | "B"', '() => "A"', '() is no longer "B"'],
  [
    '(f: (a: 1) => void) => void',
    '(f: (a: 1 | null) => void) => void',
    '(argument 1)(argument 1) can now be null',
  ],
  ['(a: { x: 1 }) => "A"', '(a: { x?: 1 | 2; y?: 1 }, b?: 1) => "A" | "C"', null],
  ['() => { x: 1 } | null', '() => { x: 1; y: 1 }', null],
]

function packageWith(types: readonly string[]) {
  const folder = temporaryFolder('package')
  const write = (name: string, lines: string[]) =>
    writeFileSync(join(folder, name), lines.join('\n'))
  mkdirSync(join(folder, 'dist'))
  write('package.json', [
    JSON.stringify({ type: 'module', exports: { './a': { import: './dist/a.js' } } }),
  ])
  write(
    'dist/a.js',
    types.map((_, index) => `export const f${index} = () => {}`),
  )
  write(
    'dist/a.d.ts',
    types.map((type, index) => `export declare const f${index}: ${type}`),
  )
  return describePackage(folder)
}

test('the comparison finds each kind of changed signature, and allows additions', async () => {
  const before = await packageWith(CHANGES.map(([type]) => type))
  const now = await packageWith(CHANGES.map(([, type]) => type))
  expect(findBreaks(before, now)).toEqual(
    CHANGES.flatMap(([, , text], index) => (text === null ? [] : `a: f${index}${text}`)),
  )
})

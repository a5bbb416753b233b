import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

import { projectRoot, run, temporaryFolder } from '../processes.ts'
import { filtersOf, shardsOf, testFiles, VITEST } from './shards.ts'

test('the shards have each file of vitest exactly once', { tags: 'ci' }, () => {
  const all = testFiles(projectRoot)
  const shards = shardsOf(all)
  expect(shards.filter(({ files }) => files.length === 0)).toEqual([])
  // The next test shows that the parts of a file share no test.
  const whole = shards.filter(({ name, tests }) => tests === undefined || name.endsWith('-1'))
  expect(whole.flatMap(({ files }) => files).toSorted()).toEqual(all.toSorted())

  const last = shards.at(-1) ?? expect.unreachable()
  const selected = testFiles(projectRoot, filtersOf(projectRoot, last))
  expect(selected.toSorted()).toEqual(last.files.toSorted())
})

test.for([
  ['sim/seeds.test.ts', 'the seeds of cluster hold', 'seeds-1'],
  ['sim/seeds.test.ts', 'the seeds of queue hold', 'seeds-2'],
  ['sim/seeds.test.ts', 'the seeds of cluster and of queue hold', 'seeds-1'],
  ['sim/seeds.test.ts', 'a test that is new', 'seeds-3'],
  ['test/package/shop/shop.e2e.ts', 'the life of seed 314 keeps', 'shop-1'],
  ['test/package/shop/shop.e2e.ts', 'the life of seed 241 keeps', 'shop-2'],
  ['new/folder.test.ts', 'a test', 'modules'],
] as const)('in %s, "%s" runs only in the shard %s', ([file, title, shard]) => {
  const owners = shardsOf([file]).filter(
    ({ files, tests }) => files.includes(file) && (tests?.test(title) ?? true),
  )
  expect(owners.map(({ name }) => name)).toEqual([shard])
})

test('the nightly workflow runs every shard', () => {
  const workflow = readFileSync(join(projectRoot, '.github/workflows/ci.yml'), 'utf8')
  const matrix = /^ +shard:\n((?: +- .*\n)+)/m.exec(workflow)?.[1]
  expect(matrix?.match(/(?<=- ).+/g)).toEqual(shardsOf([]).map(({ name }) => name))
})

/** It has two files, and fails the second while the file `broken` is not empty. */
const FAKE_VITEST = `
  import { readFileSync } from 'node:fs'
  const [command, file] = process.argv.slice(2)
  if (command === 'list') console.log('[{"file":"test/soak/a.e2e.ts"},{"file":"src/b.test.ts"}]')
  else console.log('ran', file.split('/').at(-1), 'at', process.env.TEST_DEPTH)
  if (file.endsWith('b.test.ts')) process.exitCode = readFileSync('.cache/broken').length`

test('test:long resumes with the shards that have not passed', { tags: 'ci' }, async () => {
  const cwd = temporaryFolder('shards')
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text)
  }
  const testLong = async (...args: string[]): Promise<string> => {
    const tool = join(projectRoot, 'tools/test-long.ts')
    const { code, stdout } = await run(process.execPath, [tool, ...args], { cwd })
    return `${stdout.match(/(?<=^ran )\w(?=\S* at long$)/gm)?.join('') ?? 'nothing'}: ${code}`
  }
  write(VITEST, FAKE_VITEST)
  write('.gitignore', '.cache')
  const commit = 'git -c user.name=test -c user.email=test@example.com commit -qm test'
  execFileSync('sh', ['-c', `git init -q && git add . && ${commit}`], { cwd })

  write('.cache/broken', 'x')
  expect(await testLong()).toBe('ab: 1')
  write('.cache/broken', '')
  expect(await testLong('--list')).toBe('nothing: 0')
  expect(await testLong()).toBe('b: 0')
  expect(await testLong()).toBe('nothing: 0')
  expect(await testLong('--shard', 'soak')).toBe('a: 0')
  expect(await testLong('--shard', 'saok')).toBe('nothing: 2')
  expect(await testLong('src/c.test.ts')).toBe('c: 0')
  write('src/new.ts', 'a change that is not committed')
  expect(await testLong()).toBe('ab: 0')
})

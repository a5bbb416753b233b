/**
 * `npm run test:long`, in the checkout that is the working directory. It runs each shard that has not
 * passed on this code yet, so a run that was interrupted or has failed goes on where it was.
 *
 *   --shard NAME   this shard, even if it has passed; can be repeated
 *   --list         the shards, and when each has last passed
 *   anything else  goes to vitest, without shards
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { filtersOf, shardsOf, testFiles, VITEST } from '../test/harness/runner/shards.ts'
import type { Shard } from '../test/harness/runner/shards.ts'

interface Pass {
  readonly code: string
  readonly minutes: number
}

const PASSES = '.cache/long-shards'
const root = process.cwd()
const args = process.argv.slice(2)
const isSharded = args.length === 0 || /^--(list$|shard(=|$))/.test(args[0] ?? '')

process.exitCode = isSharded ? runShards() : vitest(args)

function runShards(): number {
  const options = { shard: { type: 'string', multiple: true }, list: { type: 'boolean' } } as const
  const { shard: named, list } = parseArgs({ args, options }).values
  const shards = shardsOf(testFiles(root))
  const names = shards.map(({ name }) => name)
  const unknown = named?.find((name) => !names.includes(name))
  if (unknown !== undefined) {
    console.error(`Cannot run the shard ${unknown}: allowed are ${names.join(', ')}`)
    return 2
  }

  const code = codeNow()
  const isDue = ({ name }: Shard): boolean => named?.includes(name) ?? passOf(name)?.code !== code
  const failed = list ? [] : shards.filter(isDue).filter((shard) => !passes(shard))
  for (const shard of shards) {
    const pass = passOf(shard.name)
    const state = pass ? `passed on ${pass.code} in ${pass.minutes} min` : 'has not passed'
    console.log(`${shard.name.padEnd(16)}${failed.includes(shard) ? 'FAILED' : state}`)
  }
  const passed = names.filter((name) => passOf(name)?.code === code)
  console.log(`${passed.length} of ${names.length} shards have passed on ${code}`)
  return failed.length === 0 ? 0 : 1
}

function passes(shard: Shard): boolean {
  const record = join(PASSES, shard.name)
  mkdirSync(PASSES, { recursive: true })
  rmSync(record, { force: true })
  console.log(`Shard ${shard.name}: ${shard.files.length} files`)
  const [code, startMs] = [codeNow(), performance.now()]
  // Without a filter, vitest would run all files.
  if (shard.files.length > 0 && vitest(filtersOf(root, shard)) !== 0) return false
  const minutes = Math.ceil((performance.now() - startMs) / 60_000)
  writeFileSync(record, JSON.stringify({ code, minutes } satisfies Pass))
  return true
}

function passOf(name: string): Pass | undefined {
  const record = join(PASSES, name)
  return existsSync(record) ? (JSON.parse(readFileSync(record, 'utf8')) as Pass) : undefined
}

function vitest(filters: readonly string[]): number {
  const env = { ...process.env, TEST_DEPTH: 'long' }
  const command = [VITEST, 'run', ...filters]
  return spawnSync(process.execPath, command, { env, stdio: 'inherit' }).status ?? 1
}

/** The commit, and a hash of what is not committed. */
function codeNow(): string {
  const git = (...words: string[]): string =>
    execFileSync('git', words, { encoding: 'utf8', maxBuffer: Infinity })
  const commit = git('rev-parse', '--short=8', 'HEAD').trim()
  const added = git('ls-files', '-z', '-o', '--exclude-standard').split('\0').filter(Boolean)
  const changes =
    git('diff', '--binary', 'HEAD') + added.join() + git('hash-object', '--', ...added)
  if (changes === '') return commit
  return `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 8)}`
}

/**
 * node tools/break-conditions.ts [--seed N] [--count N] [--only N,...] [--minutes N] [--list]
 *
 * Measures how many mistakes the tests notice. It picks `if` statements of the rooms below at random,
 * and makes one condition at a time always true or always false. Then it runs the tests of the file's
 * folder, the room's profile of the simulator, and the room's other tests, until one fails: all as deep as
 * `TEST_DEPTH` says. It changes the sources in place and restores them, so use a checkout in which nobody else works.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { Prng } from '../src/base/index.ts'
import { Child, onEnd, projectRoot, temporaryFolder } from '../test/harness/processes.ts'

/** The simulator's profile for each room. */
const PROFILES = {
  log: 'storage',
  replication: 'cluster',
  quorum: 'cluster',
  controller: 'cluster',
  coordinators: 'transactions',
}
type Room = keyof typeof PROFILES

const VITEST = ['node_modules/vitest/vitest.mjs', 'run', '--bail=1', '--maxWorkers=1']

/** Each of the many runs would compile all sources again. */
const env = { NODE_COMPILE_CACHE: temporaryFolder('compiled') }

interface Mistake {
  readonly room: Room
  readonly file: string
  /** Where the condition begins and ends in the file's text. */
  readonly start: number
  readonly end: number
  readonly always: boolean
}

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    count: { type: 'string', default: '40' },
    only: { type: 'string' },
    // A check that takes longer counts as hanging. On a busy machine, the tests of `log` need more.
    minutes: { type: 'string', default: '5' },
    list: { type: 'boolean', default: false },
  },
})
const chosen = [...pickMistakes(Number(values.seed), Number(values.count)).entries()].filter(
  ([index]) => values.only?.split(',').includes(String(index + 1)) ?? true,
)
let noticedCount = 0
for (const [index, mistake] of chosen) {
  console.log(`${index + 1}. ${describe(mistake)}`)
  if (values.list) continue
  const witness = await whileBroken(mistake, () => firstToFail(mistake))
  console.log(witness === null ? '   NOT NOTICED' : `   noticed by ${witness}`)
  if (witness !== null) noticedCount += 1
}
if (!values.list) console.log(`${noticedCount} of ${chosen.length} were noticed`)

/** The rooms take turns, so that the largest one does not get half of the mistakes. */
function pickMistakes(seed: number, count: number): Mistake[] {
  const prng = new Prng(seed)
  const rooms = (Object.keys(PROFILES) as Room[]).map(conditionsOf)
  return Array.from({ length: count }, (_, index) => {
    const left = rooms[index % rooms.length] ?? []
    const [condition] = left.splice(prng.int(0, left.length - 1), 1)
    if (condition === undefined) throw new Error(`Cannot break ${count} conditions: too few exist`)
    return { ...condition, always: prng.chance(0.5) }
  })
}

function conditionsOf(room: Room): Array<Omit<Mistake, 'always'>> {
  const files = globSync(`src/${room}/**/*.ts`, { cwd: projectRoot })
  return files
    .filter((file) => !/(\.test|\.fixture|invariants)\.ts$/.test(file))
    .toSorted()
    .flatMap((file) => {
      const text = textOf(file)
      return Array.from(text.matchAll(/^ *(?:\} else )?if \(/gm), (found) => {
        const start = found.index + found[0].length
        return { room, file, start, end: closingBracket(text, start) }
      })
    })
}

function closingBracket(text: string, start: number): number {
  let depth = 1
  for (let at = start; at < text.length; at++) {
    if (text[at] === '(') depth += 1
    if (text[at] === ')' && --depth === 0) return at
  }
  throw new Error(`The condition at ${start} has no end`)
}

function textOf(file: string): string {
  return readFileSync(join(projectRoot, file), 'utf8')
}

function describe({ file, start, end, always }: Mistake): string {
  const text = textOf(file)
  const line = text.slice(0, start).split('\n').length
  const condition = text.slice(start, end).replaceAll(/\s+/g, ' ').trim()
  return `${file}:${line}: \`${condition}\` is always ${always}`
}

/** The condition is still evaluated, because it may have effects. */
async function whileBroken<T>(mistake: Mistake, work: () => Promise<T>): Promise<T> {
  const { file, end, always } = mistake
  const text = textOf(file)
  const write = (content: string): void => writeFileSync(join(projectRoot, file), content)
  const forget = onEnd(() => write(text))
  write(`${text.slice(0, end)}, ${always}${text.slice(end)}`)
  try {
    return await work()
  } finally {
    write(text)
    forget()
  }
}

/** Runs the checks from the nearest to the farthest, and names the first that fails. */
async function firstToFail({ room, file }: Mistake): Promise<string | null> {
  const folder = dirname(file)
  const near = globSync(`${folder}/*.test.ts`, { cwd: projectRoot })
  const all = globSync(`src/${room}/**/*.test.ts`, { cwd: projectRoot })
  const far = all.filter((test) => !near.includes(test))
  const seeds = [...VITEST, 'sim/seeds.test.ts', '-t', `the seeds of ${PROFILES[room]} hold`]
  const checks = [
    ...(near.length > 0 ? [{ name: `the tests in ${folder}`, args: [...VITEST, ...near] }] : []),
    { name: `the ${PROFILES[room]} profile`, args: seeds },
    ...(far.length > 0 ? [{ name: `the tests of ${room}`, args: [...VITEST, ...far] }] : []),
  ]
  for (const { name, args } of checks) {
    const child = new Child(process.execPath, args, { stdin: '', env })
    let isHanging = false
    const timer = setTimeout(
      () => {
        isHanging = true
        child.kill('SIGKILL')
      },
      Number(values.minutes) * 60_000,
    )
    const { code } = await child.ended
    clearTimeout(timer)
    if (code !== 0) return isHanging ? `${name}, which did not end` : name
  }
  return null
}

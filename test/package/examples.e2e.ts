/** The examples, as they ship: checked, killed in the middle of their work, and without power in the simulator. */
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { byDepth, firstSeed, sample } from '../harness/depth.ts'
import { pathWithNode } from '../harness/nodes.ts'
import { Child, projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { bareProject } from './installed.ts'
import { builtCheckout } from './project.ts'

const SUBJECTS = ['kv', 'pages', 'cache-always', 'cache-everysec', 'cache-no', 'outbox']
const EXAMPLES = ['kv', 'pages', 'cache', 'outbox']
const KILLS = byDepth(2, 2, 6)
const SEEDS = byDepth(5, 5, 30)
const OUTPUT_TIMEOUT_MS = 120_000
/** How long a process lives after it has said what it found. */
const LIFE_MS_MAX = 250

const crash = join(projectRoot, 'examples', 'crash', 'crash.ts')
const sources = '--conditions=highwater-source'

/** The last number that the program said behind `word`, -1 when it said none. A line that is cut off does not count. */
function lastSaid(child: Child, word: string): number {
  const lines = child.stdout.split('\n').slice(0, -1)
  const line = lines.findLast((each) => each.startsWith(`${word} `))
  return line === undefined ? -1 : Number(line.slice(word.length + 1))
}

describe('kill -9', () => {
  it.each(SUBJECTS)('%s loses nothing that it acknowledged', async (name) => {
    const path = join(temporaryFolder(`crash-${name}`), 'data')
    mkdirSync(path)
    const prng = new Prng(firstSeed + SUBJECTS.indexOf(name))
    let acknowledged = 0
    for (let round = 0; round <= KILLS; round++) {
      const child = new Child(process.execPath, [
        sources,
        crash,
        'load',
        name,
        path,
        String(acknowledged),
      ])
      await child.waitForOutput(/^found \d+\n/, OUTPUT_TIMEOUT_MS)
      // On a slow machine, all lives could end before their first acknowledgement.
      if (round % 2 === 0) await child.waitForOutput(/^done \d+\n/m, OUTPUT_TIMEOUT_MS)
      await new Promise((resolve) => setTimeout(resolve, prng.int(1, LIFE_MS_MAX)))
      if (!child.running) throw new Error(child.lastWords())
      child.kill('SIGKILL')
      await child.ended
      expect(lastSaid(child, 'found')).toBeGreaterThanOrEqual(acknowledged)
      acknowledged = Math.max(acknowledged, lastSaid(child, 'found'), lastSaid(child, 'done'))
    }
    expect(acknowledged).toBeGreaterThan(0)
  })
})

describe('power cuts', () => {
  it.each(SUBJECTS)('%s keeps what it promised', async (name) => {
    const args = [sources, crash, 'power', name, String(SEEDS), String(firstSeed)]
    const { stdout } = await runOk(process.execPath, args)
    expect(stdout).toContain('nothing promised was lost')
  })
})

describe('as a reader meets them', () => {
  it('their types are right', async () => {
    // Against the built declarations, so that tsc does not check all sources once more.
    const args = ['tsc', '--noEmit', '-p', 'examples', '--customConditions', 'null']
    await runOk('npx', args, { cwd: await builtCheckout() })
  })

  it.each(sample(EXAMPLES, 1, 1))('npm run example:%s works, twice', async (name) => {
    const path = join(temporaryFolder(`example-${name}`), 'data')
    for (let time = 0; time < 2; time++) {
      const { stdout } = await runOk('npm', ['run', '-s', `example:${name}`, '--', path])
      expect(stdout).not.toBe('')
    }
    expect(readdirSync(path).length).toBeGreaterThan(0)
  })
})

describe('on a cluster', () => {
  const run = async (name: string, brokers: string): Promise<string> =>
    (await runOk(process.execPath, [join(projectRoot, 'examples', 'run.js'), name, name, brokers]))
      .stdout

  it.each([
    ['kv', 'kv: 1002 keys, run 2'],
    ['outbox', 'outbox: 100 orders found, 100 placed, 100 messages delivered'],
  ])('the second run of %s finds what the first has stored', async (name, line) => {
    await using kafka = await startTestCluster({ brokers: 3 })
    await run(name, kafka.bootstrap)
    expect(await run(name, kafka.bootstrap)).toContain(line)
  })

  it('in a project, one command copies the billing and runs it, and its own test passes', async () => {
    await using kafka = await startTestCluster({ brokers: 1, topics: ['usage', 'invoices'] })
    const project = (await bareProject()).on(await pathWithNode(process.versions.node))
    const billing = new Child(
      process.execPath,
      ['node_modules/highwater/examples/run.js', 'billing', 'ada'],
      { cwd: project.folder, env: { BROKERS: kafka.bootstrap, PERIOD_MS: '500' } },
    )
    await billing.waitForOutput(/^Billing 1 customers/m, OUTPUT_TIMEOUT_MS)
    await kafka.topic('usage').seed([{ key: 'ada', value: '5' }])
    await kafka.topic('invoices').waitFor(({ value }) => value?.includes('"units":5'))
    expect((await billing.stop(OUTPUT_TIMEOUT_MS)).code, billing.lastWords()).toBe(0)
    expect(await project.test(['--test', 'billing-example/billing.test.ts'])).toContain('pass 1')
  })

  it.each(byDepth([0], [0], [0, 3]))(
    'with %i given brokers, three processes agree on each leader, and replace a killed one',
    async (brokers) => {
      await using kafka = brokers > 0 ? await startTestCluster({ brokers }) : null
      const output = kafka
        ? await run('leader', kafka.bootstrap)
        : (await runOk('npm', ['run', '-s', 'example:leader'])).stdout
      const reports = [...output.matchAll(/^(.+): term (\d+) is led by (.+)$/gm)]
      const distinct = (of: (report: RegExpExecArray) => unknown) => new Set(reports.map(of)).size
      expect(distinct(([, id]) => id)).toBe(3)
      expect(distinct(([, , term, leader]) => `${term} ${leader}`)).toBe(
        distinct(([, , term]) => term),
      )
      const killed = /^killing (.+)$/m.exec(output)?.[1]
      expect(killed).toBeDefined()
      expect(reports.at(-1)?.[3]).not.toBe(killed)
    },
  )
})

/**
 * `highwater start --nodes 3` as a user runs it, and the commands that look after a cluster.
 * Linux only: processes are found in /proc.
 *
 * @module-tag ci
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { MAIN } from '../harness/command.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { once } from '../harness/once.ts'
import { Child, freePortRange, temporaryFolder } from '../harness/processes.ts'
import type { ChildOptions, Finished } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

const MAY_LOSE = ['may lose', 'may lose', 'may lose']
const NOTHING = { records: 0, atWorst: 0 }
/** Of the node that is killed. */
const VICTIM = 3

const SECRET = 'ssl.key.password=not-for-the-screen'

const home = temporaryFolder('cluster-cli')
const data = join(home, 'data')
let bootstrap = ''
let http = ''
let cluster: Child

function options(more: ChildOptions = {}): ChildOptions {
  const env = {
    HIGHWATER_BOOTSTRAP: bootstrap,
    HIGHWATER_CONTEXT: undefined,
    KAFKA_BOOTSTRAP_SERVERS: undefined,
    XDG_CONFIG_HOME: home,
    NODE_OPTIONS: undefined,
  }
  return { env, ...more }
}

function hw(args: readonly string[], more: ChildOptions = {}): Promise<Finished> {
  return highwater(args, options(more))
}

/** Runs a command that must succeed; returns what it printed. */
async function ok(args: readonly string[], stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await hw(args, { stdin })
  if (code !== 0) throw new Error(`highwater ${args.join(' ')}: exit ${code}: ${stderr}`)
  return stdout
}

async function json(args: readonly string[]): Promise<unknown> {
  return JSON.parse(await ok([...args, '--format', 'json'])) as unknown
}

/** Creates a topic, and waits until every broker knows it: the next command may ask any of them. */
async function createTopic(name: string, ...flags: readonly string[]): Promise<void> {
  await ok(['topic', 'create', name, ...flags])
  for (const address of bootstrap.split(','))
    await expect.poll(() => ok(['topic', 'describe', name, '-b', address])).toContain(name)
}

/** Processes that have all of `words` in their command line. */
function processesWith(...words: readonly string[]): number[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  return pids.map(Number).filter((pid) => {
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').join(' ')
      return words.every((word) => line.includes(word))
    } catch {
      return false // It has ended meanwhile.
    }
  })
}

describe.skipIf(process.platform !== 'linux')('a cluster of one command', () => {
  let registryPorts: number[] = []

  beforeAll(async () => {
    const first = await freePortRange(12)
    bootstrap = [0, 1, 2].map((index) => `127.0.0.1:${first + index}`).join(',')
    http = [3, 4, 5].map((index) => `127.0.0.1:${first + index}`).join(',')
    const ports = { '--kafka-port': 0, '--http-port': 3, '--controller-port': 6 }
    const portArgs = Object.entries(ports).flatMap(([key, by]) => [key, String(first + by)])
    registryPorts = [9, 10, 11].map((index) => first + index)
    const registry = `schema.registry.listener=127.0.0.1:${registryPorts[0]}`
    const settings = [
      SECRET,
      registry,
      ...Object.entries(longTimeouts).map((pair) => pair.join('=')),
    ]
    const setArgs = settings.flatMap((setting) => ['--set', setting])
    const args = ['start', '--nodes', '3', '--data', data, ...portArgs, ...setArgs]
    cluster = new Child(process.execPath, [MAIN, ...args], options())
    await cluster.waitForOutput(/^Highwater is ready: bootstrap\.servers=/m, WAIT_MS)
  })

  afterAll(async () => {
    await cluster.stop(WAIT_MS)
  })

  it('says where it is, and is healthy with three brokers that name no rack', async () => {
    expect(cluster.stdout).toMatch(/^Starting node 1: Kafka port \d+, HTTP port \d+, process \d+\n/)
    await expect.poll(() => cluster.stdout).toContain(`bootstrap.servers=${bootstrap}\n`)
    expect(await json(['cluster', 'health', '--nodes', '3', '--wait', '5m'])).toMatchObject({
      isHealthy: true,
      nodes: 3,
      fenced: [],
    })
    const brokers = [1, 2, 3].map((id) => ({ id, rack: null, isFenced: false }))
    expect(await json(['broker', 'list'])).toMatchObject({ brokers })
    expect(await json(['broker', 'describe', '2', '--replicas'])).toMatchObject({
      brokers: [{ id: 2, leads: 0, logDirs: [{ path: join(data, 'node-2'), error: null }] }],
    })
    expect(await ok(['feature', 'list'])).toMatch(/^metadata\.version +30 \(4\.3-IV0\)/m)
  })

  it('gives each node a port for the schema registry', async () => {
    for (const [index, port] of registryPorts.entries()) {
      const url = `http://127.0.0.1:${port}`
      await expect
        .poll(() => cluster.stdout)
        .toContain(`[node ${index + 1}] Schema registry: ${url}\n`)
      expect(await (await fetch(`${url}/schemas/types`)).json()).toContain('AVRO')
    }
  })

  it('shows its quorum, asked through a broker', async () => {
    const voters = [1, 2, 3].map((id) => expect.objectContaining({ id, lag: expect.any(Number) }))
    expect(await json(['quorum', 'describe'])).toMatchObject({
      leaderId: expect.toSatisfy((id) => [1, 2, 3].includes(id as number)),
      highWatermark: expect.toSatisfy((offset) => (offset as number) > 0),
      voters: expect.arrayContaining(voters),
    })
    expect(await ok(['quorum', 'describe'])).toMatch(/^ +\d +leader /m)
  })

  it('carries records with three replicas', async () => {
    await createTopic('carried', '-p', '3', '-r', '3')
    await ok(['produce', 'carried', '-K:'], 'a:1\nb:2\nc:3\n')
    const consumed = await ok(['consume', 'carried', '-e', '-f', '%k=%s\\n'])
    expect(consumed.trim().split('\n').toSorted()).toEqual(['a=1', 'b=2', 'c=3'])
    const all = expect.toSatisfy((ids) => new Set(ids as number[]).size === 3)
    const partitions = [0, 1, 2].map((partition) => ({ partition, replicas: all, isr: all }))
    expect(await json(['topic', 'describe', 'carried'])).toMatchObject({ topics: [{ partitions }] })
    const unhealthy = ['--under-replicated', '--under-min-isr', '--offline']
    expect(await json(['topic', 'describe', ...unhealthy])).toEqual({ topics: [] })
  })

  it('explains three topics, and says what of them is on disks', async () => {
    const copied = ['-r', '3', '-c', 'min.insync.replicas=2']
    await createTopic('alone', '-r', '1', '-c', 'flush.before.ack=false')
    await createTopic('copied', ...copied, '-c', 'flush.before.ack=false')
    await createTopic('flushed', ...copied)
    const names = ['alone', 'copied', 'flushed'].flatMap((name) => ['-t', name])
    // Of one node, of all; of one node, of one rack, of all; the disk of one.
    const kill = ['kept', 'kept']
    const verdicts = (list: readonly string[]): unknown => list.map((verdict) => ({ verdict }))
    expect(await json(['explain', 'durability', ...names])).toMatchObject({
      topics: [
        { topic: 'alone', statements: verdicts([...kill, ...MAY_LOSE, 'lost']) },
        { topic: 'copied', statements: verdicts([...kill, 'kept', 'unknown', 'may lose', 'kept']) },
        { topic: 'flushed', statements: verdicts([...kill, 'kept', 'kept', 'kept', 'kept']) },
      ],
    })
    expect(await json(['explain', 'durability', '-t', 'flushed', '--acks', '1'])).toMatchObject({
      topics: [{ statements: verdicts([...MAY_LOSE, ...MAY_LOSE]) }],
    })
    const text = await ok(['explain', 'durability', ...names])
    const line = (failure: string, rest: string): RegExp => new RegExp(`^${failure} +${rest}`, 'm')
    expect(text).toMatch(
      line('power cut of all nodes', 'may lose .*flush.before.ack=false \\(topic\\)'),
    )
    expect(text).toMatch(line('loss of all disks', 'lost +backup.url=not set'))
    expect(text).toMatch(line('power cut of one node', 'kept .*min.insync.replicas=2 \\(topic\\)'))
    expect(text).toMatch(line('power cut of all nodes', 'kept +flush.before.ack=auto, so true'))

    for (const name of ['alone', 'copied', 'flushed']) {
      await ok(['produce', name], 'x\n'.repeat(100))
    }
    const known = { unknown: [], missing: {} }
    const exposure = ['cluster', 'exposure', ...names, '--all']
    // Without waiting for a flush that nobody asked for: what is exposed now, and what never is.
    expect(await json(exposure)).toMatchObject({
      ...known,
      allDisksLost: { verdict: 'lost', records: null },
      partitions: [
        { topic: 'alone', highWatermark: 100, disks: 1 },
        { topic: 'copied', highWatermark: 100, disks: 2 },
        { topic: 'flushed', onNoDisk: 0, onFewerDisks: 0, lostWith: { '(all)': NOTHING } },
      ],
    })
    const all = expect.arrayContaining(
      [1, 2, 3].map((id) => expect.objectContaining({ broker: id, logEnd: 100, durableEnd: 100 })),
    )
    expect(await json(['topic', 'describe', 'flushed', '-d'])).toMatchObject({
      topics: [{ replicas: all }],
    })
    const doctor = await hw(['doctor', '--format', 'json'])
    expect(doctor.code).toBe(1)
    const { findings, unknown } = JSON.parse(doctor.stdout) as {
      findings: Array<{ check: string; evidence: string[] }>
      unknown: unknown
    }
    expect(unknown).toEqual([])
    expect(findings.map(({ check }) => check).join()).not.toContain('backup')
    expect(await hw(['backup', 'status'])).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/Everything would be lost.*backup\.url/),
    })
    const about = new Map(findings.map(({ check, evidence }) => [check, evidence.join()]))
    expect(about.get('one-replica')).toContain('alone: 1 of 1 partitions')
    expect(about.get('page-cache-in-one-domain')).toMatch(
      /alone: .*copied: .*flush.before.ack=false/,
    )
    expect([...about.values()].join()).not.toMatch(/flushed/)
  })

  it('plans, starts, checks and undoes moves of replicas', async () => {
    await createTopic('moved', '-p', '2', '-r', '1')
    await ok(['produce', 'moved'], 'x\n'.repeat(1000))
    const plan = ['reassign', 'plan', 'moved', '--replicas', '3', '--format', 'json']
    const planned = JSON.parse(await ok(plan)) as { rollback: unknown; partitions: unknown[] }
    expect(planned.partitions).toHaveLength(2)
    const file = join(home, 'plan.json')
    writeFileSync(file, JSON.stringify(planned))
    await ok(['reassign', 'start', file, '--throttle', '50MB', '--wait', '5m'])
    const done = {
      moving: [],
      logDirMoves: [],
      elsewhere: [],
      misplaced: [],
      throttles: { topics: [], brokers: [] },
    }
    expect(await json(['reassign', 'status', file])).toEqual(done)
    const start = ['reassign', 'start', '-', '--wait', '5m']
    await ok(start, JSON.stringify(planned.rollback))
    expect(await hw(['reassign', 'status', file])).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/moved-0 is on \d and not moving; the plan says \d,\d,\d/),
    })
    await ok(['topic', 'elect-leaders', '--all'])
    expect((await hw(['topic', 'elect-leaders', 'moved', '--unclean'])).code).toBe(2)
  })

  const killVictim = once(async () => {
    await createTopic('bereft', '-p', '3', '-r', '3')
    const [pid] = processesWith(data, `node.id=${VICTIM}`)
    process.kill(pid as number, 'SIGKILL')
    await cluster.waitForOutput(new RegExp(`To start node ${VICTIM} again.*\n`), WAIT_MS)
  })

  it('goes on without a node that is killed, and every command says what is missing', async () => {
    await killVictim()
    expect(cluster.stderr).toContain(`node ${VICTIM}] stopped: SIGKILL`)
    for (const address of bootstrap.split(',').toSpliced(VICTIM - 1, 1)) {
      await expect
        .poll(() => hw(['cluster', 'health', '-b', address]), { timeout: WAIT_MS })
        .toMatchObject({ code: 1, stdout: expect.stringContaining(`Fenced brokers: ${VICTIM}.`) })
    }
    await ok(['produce', 'bereft'], 'still\n')
    const { topics } = (await json(['topic', 'describe', '--under-replicated'])) as Described
    const bereft = topics.find(({ name }) => name === 'bereft')
    expect(bereft?.partitions.map(({ offline }) => offline)).toEqual([[VICTIM], [VICTIM], [VICTIM]])
    expect(await ok(['cluster', 'info'])).toContain('3 brokers (1 fenced)')
    expect(await ok(['broker', 'list'])).toMatch(new RegExp(`^ +${VICTIM} .*fenced$`, 'm'))
    const events = await hw(['cluster', 'events', '--http', http])
    expect(events.code).toBe(1)
    expect(events.stderr).toContain('Cannot read http://')
    expect(events.stdout).toMatch(/ controller\.active /)
    const refused = await hw(['broker', 'unregister', String(VICTIM)])
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('have a replica') })
  })

  it('starts the killed node again with its settings, by the command that it and the console show', async () => {
    await killVictim()
    const again = ['start', '--data', data, '--again']
    const command = `highwater ${again.join(' ')}`
    expect(cluster.stderr).toContain(`To start node ${VICTIM} again: ${command} ${VICTIM}\n`)
    const views = encodeURIComponent('[["session",{}]]')
    const live = await fetch(`http://${http.split(',')[0]}/console/live?views=${views}`)
    const reader = live.body?.pipeThrough(new TextDecoderStream()).getReader()
    expect((await reader?.read())?.value).toContain(`"startAgain":"${command}"`)
    await reader?.cancel()

    const both = await Promise.all([1, 2].map(() => hw([...again, String(VICTIM)])))
    const pids = processesWith(data, `node.id=${VICTIM}`, SECRET)
    expect(both.toSorted((a, b) => Number(a.code) - Number(b.code))).toMatchObject([
      { code: 0, stdout: `Node ${VICTIM} is ready again: process ${pids.join()}\n` },
      { code: 1, stderr: expect.stringContaining(`it is running, as process ${pids.join()}`) },
    ])
    await expect
      .poll(() => ok(['broker', 'describe', String(VICTIM)]))
      .toMatch(/^Broker 3, up.* LEADS$/ms)
    expect(cluster.stdout + cluster.stderr).not.toContain('not-for-the-screen')

    const refusals = await Promise.all([
      hw([...again, '4']),
      hw(['start', '--data', 'elsewhere', '--again', '1']),
      hw([...again, '1', '--set', 'a=b']),
    ])
    expect(refusals).toMatchObject([
      { code: 1, stderr: expect.stringContaining('the cluster has the nodes 1 to 3') },
      { code: 1, stderr: expect.stringContaining("no 'highwater start --nodes' is running") },
      { code: 2, stderr: expect.stringContaining('cannot be used with') },
    ])
    expect(readdirSync(data).toSorted()).toEqual(['.lock', 'node-1', 'node-2', 'node-3'])
  })

  it('stops all nodes at one SIGTERM', async () => {
    // To the first process only, not to its group as a terminal's Ctrl-C would.
    process.kill(cluster.pid, 'SIGTERM')
    expect(await cluster.ended).toEqual({ code: 0, signal: null })
    expect(processesWith(data)).toEqual([])
  })

  it('gives up at once when a node cannot start, and says which', async () => {
    const port = await freePortRange(6)
    const taken = createServer().listen(port, '127.0.0.1')
    await new Promise((resolve) => taken.once('listening', resolve))
    const ports = ['--kafka-port', port, '--http-port', port + 2, '--controller-port', port + 4]
    const another = join(home, 'another')
    const args = ['start', '--nodes', '2', '--data', another, ...ports.map(String)]
    const { code, stderr } = await hw(args)
    taken.close()
    expect([code, processesWith(another)]).toEqual([1, []])
    expect(stderr).toContain('node 1 could not start')
    expect(stderr).not.toContain('the others go on')
    const alone = await hw(['start', '--data', another])
    expect(alone.stderr).toContain('a cluster of several nodes')
  })
})

interface Described {
  readonly topics: ReadonlyArray<{
    readonly name: string
    readonly partitions: ReadonlyArray<{ readonly offline: readonly number[] }>
  }>
}

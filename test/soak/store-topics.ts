/**
 * Three instances of a store count from topic to topic on three nodes, while they and the nodes are
 * killed and paused, and all nodes lose their power. Java's and librdkafka's consumers read all the
 * time, and must find each result once and in order.
 *
 * Then the store is restored from a backup, and then the whole cluster. No result may be lost, and
 * one that comes again must have its id.
 * With `--mode page-cache` the nodes name three racks, so a power cut takes the last inputs. Those
 * that follow at the same offsets must count.
 * With `--brokers apache` the nodes are Apache Kafka, and there are only kills and pauses.
 *
 *     node test/soak/store-topics.ts [--rounds 1] [--rate 500] [--brokers highwater|apache] [--mode flush|page-cache] [--only PATTERN] [--seed N]
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'

import { present } from '#foundation/base'
import { folderStore, nodeIo } from '#foundation/io'
import { FindCoordinatorRequest, FindCoordinatorResponse } from '#kafka/protocol'
import { ArchiveReader } from '#storage/archive'
import { checkError } from '#client'
import { apacheCluster, restart } from '../apache/cluster/nodes.ts'
import type { Node } from '../apache/cluster/nodes.ts'
import { TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { describeError, eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { runOk, temporaryFolder } from '../harness/processes.ts'
import type { Child } from '../harness/processes.ts'
import { randomNumbers } from '../harness/random.ts'
import { choiceOf, countOf, numberFlag } from './flags.ts'
import { needPoweredDisks } from './needs.ts'
import { PoweredCluster } from './powered-cluster.ts'
import type { Note } from './rounds.ts'
import { INPUT, OUTPUT, PARTITIONS, PATIENCE_MS, STORE } from './store-topics-judge.ts'
import { Programs } from './store-topics-programs.ts'
import type { Load } from './store-topics-programs.ts'

const MODES = ['flush', 'page-cache'] as const
type Mode = (typeof MODES)[number]

export interface StoreTopicsOptions extends Load {
  /** Each round has every fault once. The restores follow the last. */
  readonly rounds: number
  readonly brokers: keyof typeof SITES
  readonly mode?: Mode
  /** Only the faults and restores whose names match. */
  readonly only?: RegExp
  readonly seed: number
}

/** Each resolves when its victims run again. */
type Faults = Record<string, () => Promise<void>>

interface Site {
  readonly brokers: string
  readonly nodes: ReadonlyArray<Node & { readonly child: Child }>
  /** Those that only this site can have. */
  readonly faults: Faults
  readonly backupFolder?: string
  close(): Promise<void>
}

const SETTINGS = {
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
}
/** By then another instance has the lease, or another node leads. */
const PAUSE_MS = 10_000
/** A fault comes so long after the work has begun, at most. */
const STRIKE_MS_MAX = 30

const SITES = {
  async highwater(random: () => number, mode: Mode): Promise<Site> {
    await needPoweredDisks()
    const backupFolder = temporaryFolder('backup')
    const backupUrl = pathToFileURL(backupFolder).href
    const settings = { ...SETTINGS, 'backup.url': backupUrl, 'backup.interval.ms': '1000' }
    const power = await PoweredCluster.start(random, { hasDefaults: mode === 'flush', settings })
    const { cluster } = power
    const faults = { 'power cut of all nodes': () => power.cut().then(() => cluster.start()) }
    const { bootstrap: brokers, nodes } = cluster
    return { brokers, nodes, faults, backupFolder, close: () => power.close() }
  },

  async apache(): Promise<Site> {
    const cluster = await apacheCluster({
      ...SETTINGS,
      'broker.session.timeout.ms': '4000',
      'broker.heartbeat.interval.ms': '500',
    })
    await cluster.start()
    const { bootstrap: brokers, nodes } = cluster
    const close = async () => {
      await Promise.all(nodes.map((node) => node.kill()))
    }
    return { brokers, nodes, faults: {}, close }
  },
}

export async function storeTopics(options: StoreTopicsOptions, note: Note): Promise<void> {
  const { rounds, seed, mode = 'flush', only = /./ } = options
  const random = randomNumbers(seed)
  const site = await SITES[options.brokers](random, mode)
  const client = new TestClient(site.brokers)
  let programs: Programs | undefined
  let restored: HighwaterNode | undefined
  try {
    const topic = { partitions: PARTITIONS, replicationFactor: 3 }
    for (const name of [INPUT, OUTPUT]) await client.createTopic(name, topic)
    programs = await Programs.start(site.brokers, options)
    await programs.catchUp()
    const faults = Object.entries(faultsOf(site, programs, client, random))
    for (let round = 0; round < rounds; round++) {
      for (const [name, strike] of faults.filter(([it]) => only.test(it))) {
        await strike()
        note(`${name}: ${await caughtUp(programs)}`)
      }
    }
    checkRepeats(programs, false)

    const { backupFolder: from } = site
    const mayRepeat = from !== undefined && only.test('restore of the store')
    if (mayRepeat) {
      await restoreStore(site.brokers, from, programs)
      note(`restore of the store: ${await caughtUp(programs)}`)
    }
    const restoresCluster = from !== undefined && only.test('restore of the cluster')
    const busyPoint = restoresCluster ? await nextPoint(from) : null
    await judge(programs, mode === 'page-cache', note)
    checkRepeats(programs, mayRepeat)

    if (busyPoint === null) return
    await programs.close()
    await Promise.all(site.nodes.map((node) => node.kill()))
    const logDir = join(temporaryFolder('restored'), 'data')
    await highwater('backup', 'restore', ...busyPoint, '--data', logDir)
    restored = await HighwaterNode.create({ logDir })
    await restored.start()
    const earlier = programs.readings
    programs = await Programs.start(restored.bootstrap, options)
    note(`restore of the cluster: ${await caughtUp(programs)}`)
    await judge(programs, mode === 'page-cache', note)
    for (const [name, reading] of programs.readings) {
      const count = reading.compareIds(present(earlier.get(name), 'The consumers are the same'))
      if (count === 0) throw new Error('The restored cluster has no earlier result')
      note(`${name}: ${count} results have the ids that they had before`)
    }
  } catch (error) {
    const nodes = site.nodes.map(({ id, child }) => `node ${id}: ${child.lastWords()}`)
    const words = [describeError(error), programs?.lastWords(), ...nodes]
    throw new Error(`seed ${seed}: ${words.join('\n')}`, { cause: error })
  } finally {
    await Promise.all([programs?.close(), client.end(), restored?.kill()])
    await site.close()
  }
}

function faultsOf(
  site: Site,
  programs: Programs,
  client: TestClient,
  random: () => number,
): Faults {
  const faults: Faults = {}
  const during = async (work: 'counts' | 'publishes'): Promise<number> => {
    const index = await programs.whoNext(work)
    await sleep(random() * STRIKE_MS_MAX)
    return index
  }
  for (const work of ['counts', 'publishes'] as const) {
    faults[`kill -9 of the instance that ${work}`] = async () => {
      const index = await during(work)
      await programs.killInstances([index])
      programs.startInstances([index])
    }
    faults[`pause of the instance that ${work}`] = async () =>
      pause(present(programs.instances[await during(work)], 'It is one of the instances'))
  }
  const roles = {
    "the store's leader": async () => (await client.state(STORE)).leader,
    'the transaction coordinator': () => coordinatorOf(client, `${STORE}:outbox:results`),
  }
  for (const [role, find] of Object.entries(roles)) {
    const victim = async () => {
      const probe = async () => site.nodes[(await find()) - 1]
      const node = await eventually(role, probe, PATIENCE_MS)
      await during('publishes')
      return node
    }
    faults[`kill -9 of ${role}`] = async () => {
      const node = await victim()
      await node.kill()
      await restart(node)
    }
    faults[`pause of ${role}`] = async () => pause((await victim()).child)
  }
  for (const [name, strike] of Object.entries(site.faults))
    faults[name] = () => during('publishes').then(strike)
  return faults
}

async function coordinatorOf(client: TestClient, transactionalId: string): Promise<number> {
  const node = await client.node((await client.state(STORE)).leader)
  const request = { keyType: 1, coordinatorKeys: [transactionalId] }
  const { coordinators } = await node.send(FindCoordinatorRequest, FindCoordinatorResponse, request)
  const { errorCode, nodeId } = present(coordinators[0], 'It names the key')
  checkError(errorCode, 'find the coordinator')
  return nodeId
}

async function pause(child: Child): Promise<void> {
  child.kill('SIGSTOP')
  await sleep(PAUSE_MS)
  child.kill('SIGCONT')
}

async function caughtUp(programs: Programs): Promise<string> {
  const startMs = performance.now()
  await programs.catchUp()
  return `caught up ${((performance.now() - startMs) / 1000).toFixed(1)} s after it`
}

/** Waits for an exact point, and returns the flags that choose it. */
function nextPoint(folder: string): Promise<string[]> {
  const io = nodeIo()
  const store = folderStore(io.disk, io.entropy, folder)
  const startMs = Date.now()
  const probe = async () => {
    // A power cut that takes archived records begins a new archive.
    const ids = readdirSync(folder).toSorted(new Intl.Collator('en', { numeric: true }).compare)
    const id = ids.at(-1) ?? ''
    const { point } = await (await ArchiveReader.open(io, store, { id })).choose({})
    if (point.timeMs < startMs) return undefined
    return ['--from', folder, `--archive=${id}`, `--point=${point.id}`]
  }
  return eventually('an exact point', probe, PATIENCE_MS)
}

/** The topics stay, so the results since the point come again. */
async function restoreStore(brokers: string, from: string, programs: Programs): Promise<void> {
  const point = await nextPoint(from)
  await programs.catchUp()
  await programs.whoNext('publishes')
  await programs.killInstances()
  await highwater('log', 'delete', STORE, '--yes', '-b', brokers)
  await highwater('backup', 'restore', ...point, '--log', STORE, '-b', brokers)
  programs.startInstances()
}

async function judge(programs: Programs, mayLoseInputs: boolean, note: Note): Promise<void> {
  const inputs = await programs.finish()
  for (const [name, reading] of programs.readings) {
    const otherCount = reading.judge(inputs)
    const text = `${name}: ${inputs.length} inputs have their results in order, ${reading.repeats.length} came again with their ids, and ${otherCount} results have no input any more`
    if (otherCount > 0 && !mayLoseInputs) throw new Error(text)
    note(text)
  }
  note(`the instances have reported ${JSON.stringify(Object.fromEntries(programs.events))}`)
}

function checkRepeats({ readings }: Programs, areWanted: boolean): void {
  for (const [name, { repeats }] of readings) {
    if (repeats.length > 0 === areWanted) continue
    throw new Error(`${name} has read ${repeats.length} results again: ${describeError(repeats)}`)
  }
}

function highwater(...args: string[]) {
  return runOk(process.execPath, [MAIN, ...args])
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      rounds: numberFlag(1),
      rate: numberFlag(500),
      brokers: { type: 'string', default: 'highwater' },
      mode: { type: 'string', default: 'flush' },
      only: { type: 'string', default: '.' },
      seed: numberFlag(Date.now() % 1_000_000),
    },
  })
  console.log(`seed ${values.seed}`)
  await storeTopics(
    {
      rounds: countOf(values, 'rounds'),
      rate: countOf(values, 'rate'),
      brokers: choiceOf('brokers', values.brokers, ['highwater', 'apache']),
      consumers: ['librdkafka', 'java'],
      mode: choiceOf('mode', values.mode, MODES),
      only: new RegExp(values.only),
      seed: countOf(values, 'seed', 0),
    },
    console.log,
  )
}

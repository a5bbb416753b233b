/** One story for each limit on leaving the ISR because of a degraded disk. */
import { present } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { Violation } from '../../violation.ts'
import type { ClusterNode } from '../cluster.ts'
import { LOG_DIR } from '../profile.ts'
import { createTopic, expectOneOf } from '../transactions/requests.ts'
import { degrade } from './faults.ts'
import type { Degradation } from './faults.ts'
import { floorOf } from './scene.ts'
import type { Placed, DegradedScene } from './scene.ts'

export interface Cast {
  readonly scene: DegradedScene
  readonly degradation: Degradation
  readonly degraded: ClusterNode
  /** Not the active controller. */
  readonly other: ClusterNode
}

export interface Story {
  /** Replaces the one that the seed has drawn. */
  readonly degradation?: Degradation
  readonly properties?: Readonly<Record<string, string>>
  readonly play: (cast: Cast) => Promise<void>
}

const HANDOVER_MS = { hanging: 7_000, slow: 15_000 }
/** Shorter than `replica.lag.time.max.ms`, so that Kafka's rule removes nobody. */
const DEGRADED_MS = 25_000
const WELL_MS = 30_000
const STALL_MS = 4_000
/** A voter that is behind must first elect a controller that can give it the metadata. */
const ELECTING_MS = 18_000
const SECOND_DIR = '/second'
const TWO_DIRS = { 'log.dirs': `${LOG_DIR},${SECOND_DIR}` }

export const STORIES = {
  'one degraded disk': { play: (cast) => handsOverAndReturns(cast, LOG_DIR) },
  'a degraded data dir': {
    properties: TWO_DIRS,
    play: (cast) => handsOverAndReturns(cast, SECOND_DIR),
  },
  'a degraded metadata dir': {
    properties: TWO_DIRS,
    play: (cast) => handsOverAndReturns(cast, LOG_DIR),
  },
  'all disks': { play: (cast) => nobodyMoves(cast, cast.scene.cluster.nodes) },
  'two slow disks': {
    play: (cast) => nobodyMoves({ ...cast, degradation: 'slow' }, [cast.degraded, cast.other]),
  },
  'turned off': { properties: { 'disk.step.aside.enable': 'false' }, play: turnedOff },
  'overloaded disks': { play: overloaded },
  'too little to matter': { play: tooLittle },
  'a disk that comes and goes': { play: comesAndGoes },
  'a node is down': { play: nodeIsDown },
  'the others need it': { play: isNeeded },
  'one after the other': { play: oneAfterTheOther },
  sigterm: { play: sigterm },
  'stalls, and then a death': { degradation: 'hanging', play: stallsAndDeath },
  'a stall, and then slow': { degradation: 'hanging', play: stallAndSlow },
  'a hang, and then another': { degradation: 'hanging', play: (cast) => twoHangs(cast, false) },
  'a hang beside a slow disk': { degradation: 'hanging', play: (cast) => twoHangs(cast, true) },
  'a hang while a voter is behind': { degradation: 'hanging', play: hangBeforeCatchingUp },
  'one dir, and then the other': { degradation: 'hanging', properties: TWO_DIRS, play: twoDirs },
  'overloaded in turns': { degradation: 'hanging', play: overloadedInTurns },
} satisfies Record<string, Story>

/** Makes a disk degraded, and waits until just those replicas have left that may. Returns them. */
async function handsOver({ scene, degraded, degradation }: Cast, dir: string, forMs = DEGRADED_MS) {
  const losesAll = dir === LOG_DIR && degradation === 'hanging'
  const logs = degraded.running?.parts.logs
  const isHit = (it: Placed): boolean => logs?.get(it.topic, it.index)?.logDir === dir
  const leaves = (it: Placed): boolean =>
    it.replicas.includes(degraded.id) &&
    (losesAll || isHit(it)) &&
    it.replicas.length > floorOf(it, degradation)
  degrade(degraded, dir, degradation, forMs)
  await scene.expectNone(
    'has not stepped aside',
    HANDOVER_MS[degradation],
    (it) => leaves(it) && it.isr.includes(degraded.id),
  )
  await scene.expectQuickWrites(5_000, leaves)
  return leaves
}

async function handsOverAndReturns(cast: Cast, dir: string): Promise<void> {
  const { scene, degraded } = cast
  const wellMs = scene.world.nowMs + DEGRADED_MS
  const { controller } = scene
  const leaves = await handsOver(cast, dir)
  if (dir === LOG_DIR ? scene.controller === degraded : scene.controller !== controller)
    throw new Violation('controller', `node ${scene.controller?.id} is active`)
  await scene.askCoordinators()
  await expectCurrentMetadata(cast)
  await deleteRecords(scene, scene.partitions.find(leaves))
  if (scene.world.nowMs > wellMs) throw new Violation('held up', 'a request waited for the disk')
  await scene.sleep(wellMs - scene.world.nowMs)
  await scene.expectNone('no second copy', 8_000, (it) => leaves(it) && it.isr.length < 2)
  await scene.sleep(wellMs + WELL_MS - 2_000 - scene.world.nowMs)
  const isSpare = (it: Placed): boolean => leaves(it) && it.replicas.length > 2
  await scene.expectNone('back too early', 0, (it) => isSpare(it) && it.isr.includes(degraded.id))
  await scene.expectNone('not back', 12_000, (it) => it.isr.length < it.replicas.length)
  await scene.expectNone('should have stayed', 0, (it) => !leaves(it) && scene.moves.has(it.name))
}

/** A client that asks only the degraded node must find the new leaders, and also later changes. */
async function expectCurrentMetadata({ scene, degraded }: Cast): Promise<void> {
  await createTopic(scene.router, 'later', 1, {})
  await scene.sleep(1_000)
  const { client } = scene.newRouter()
  const reply = await client.send(degraded.id, kafka.MetadataRequest, kafka.MetadataResponse, {
    topics: null,
  })
  const topics = new Map(
    reply.kind === 'answer' ? reply.answer.topics.map((it) => [it.name, it]) : [],
  )
  await scene.expectNone(
    'old metadata',
    0,
    ({ topic, index, leader }) =>
      !topics.has('later') || topics.get(topic)?.partitions[index]?.leaderId !== leader,
  )
}

/**
 * Deletes a partition's first record, which must not wait for a replica that has left the ISR
 * because of its disk.
 */
async function deleteRecords({ router }: DegradedScene, to: Placed | undefined): Promise<void> {
  if (to === undefined) return
  const topics = [{ name: to.topic, partitions: [{ partitionIndex: to.index, offset: 1 }] }]
  const { errorCode } = await router.send({
    to,
    api: [kafka.DeleteRecordsRequest, kafka.DeleteRecordsResponse],
    version: 2,
    request: { topics, timeoutMs: 5_000 },
    pick: (answer) => answer.topics[0]?.partitions[0],
  })
  expectOneOf('DeleteRecords', errorCode)
}

async function expectNoMoves({ scene }: Cast, forMs: number): Promise<void> {
  await scene.sleep(forMs)
  await scene.expectNone('should have stayed', 0, ({ name }) => scene.moves.has(name))
}

/** The disks begin and end at slightly different times, as those on shared storage do. */
async function nobodyMoves(cast: Cast, nodes: readonly ClusterNode[]): Promise<void> {
  const { scene, degradation } = cast
  const prng = scene.world.prng('nobody moves')
  const forMs = degradation === 'slow' ? DEGRADED_MS : 4_000
  for (const node of nodes) {
    degrade(node, LOG_DIR, degradation, forMs + prng.int(0, 1_000), prng.int(60, 120))
    await scene.sleep(prng.int(0, 300))
  }
  const staying = expectNoMoves(cast, forMs + 5_000)
  // A leader that cannot even read its log answers no fetch, so the voters elect anew.
  await (degradation === 'slow' ? expectSameController(cast, staying) : staying)
}

async function expectSameController({ scene }: Cast, during: Promise<void>): Promise<void> {
  const epochOf = () => scene.controller?.running?.parts.quorum.epoch
  const epoch = epochOf()
  await during
  if (epochOf() !== epoch) throw new Violation('controller', `epoch ${epoch} has ended`)
}

/** All flushes take longer than the quorum's timeouts, as when the kernel writes much back. */
async function overloaded(cast: Cast): Promise<void> {
  const { world, cluster } = cast.scene
  const prng = world.prng('overload')
  for (const { machine } of cluster.nodes) {
    machine.volume.extraSyncMs = prng.int(3_500, 4_500)
    world.schedule(3_000, 'the overload ends', () => void (machine.volume.extraSyncMs = 0))
  }
  const created = createTopic(cast.scene.router, 'later', 1, {})
  await expectSameController(
    cast,
    created.then(() => expectNoMoves(cast, 10_000)),
  )
}

function turnedOff(cast: Cast): Promise<void> {
  degrade(cast.degraded, LOG_DIR, 'slow', DEGRADED_MS, 100)
  return expectSameController(cast, expectNoMoves(cast, DEGRADED_MS))
}

/** A node is 80 ms away. Its disk stalls briefly, is slow briefly, and then a little slow for long. */
async function tooLittle(cast: Cast): Promise<void> {
  const { scene, degraded } = cast
  const { network } = scene.world
  const nearMs = network.delayMs.bind(network)
  network.delayMs = (from, to) =>
    nearMs(from, to) + ((from === degraded.machine) === (to === degraded.machine) ? 0 : 80)
  degrade(degraded, LOG_DIR, 'hanging', 1_500)
  await scene.sleep(12_000)
  degrade(degraded, LOG_DIR, 'slow', 5_000, 100)
  await scene.sleep(12_000)
  degrade(degraded, LOG_DIR, 'slow', 15_000, 10)
  await expectNoMoves(cast, 15_000)
}

/** The pauses are long enough for one return, after which the node must stay away for longer. */
async function comesAndGoes({ scene, degraded, degradation }: Cast): Promise<void> {
  for (let round = 0; round < 3; round++) {
    if (round > 0) await scene.sleep(WELL_MS + 10_000)
    degrade(degraded, LOG_DIR, degradation, HANDOVER_MS[degradation])
    await scene.sleep(HANDOVER_MS[degradation])
  }
  await scene.expectNone(
    'flapping',
    0,
    ({ topic, name }) => topic === 'flushed' && scene.moves.get(name) !== 2,
  )
}

/** The last other voter is no majority, and the last other replica is not enough. */
async function nodeIsDown(cast: Cast): Promise<void> {
  const { scene, degraded, other } = cast
  other.kill()
  await scene.sleep(5_000)
  scene.moves.clear()
  degrade(degraded, LOG_DIR, 'slow', DEGRADED_MS, 100)
  await expectSameController(cast, expectNoMoves(cast, DEGRADED_MS))
  other.start()
}

/** A slow replica is better than none. */
async function isNeeded(cast: Cast): Promise<void> {
  const { scene, degraded } = cast
  await handsOver({ ...cast, degradation: 'slow' }, LOG_DIR, 70_000)
  const dying = scene.cluster.nodes.find((it) => it !== degraded && it !== scene.controller)
  dying?.kill()
  await scene.expectNone(
    'not back',
    45_000,
    ({ topic, isr }) => topic === 'flushed' && !isr.includes(degraded.id),
  )
  dying?.start()
}

/** A node that is well again does not wait out its time while another one holds up the writes. */
async function oneAfterTheOther(cast: Cast): Promise<void> {
  const { scene, degraded, other, degradation } = cast
  const wellMs = scene.world.nowMs + 20_000
  await handsOver(cast, LOG_DIR, 20_000)
  await scene.sleep(wellMs + 3_000 - scene.world.nowMs)
  degrade(other, LOG_DIR, degradation, 50_000)
  await scene.expectNone(
    'not back',
    20_000,
    ({ topic, leader, isr }) =>
      topic === 'flushed' && leader !== other.id && !isr.includes(degraded.id),
  )
  await scene.expectQuickWrites(30_000, ({ topic }) => topic === 'flushed')
}

/** A pair of replicas is complete again soon after each stall, so it survives the other's death. */
async function stallsAndDeath({ scene, degraded, other }: Cast): Promise<void> {
  for (let count = scene.world.prng('stalls').int(1, 4); count > 0; count--) {
    degrade(degraded, LOG_DIR, 'hanging', STALL_MS)
    await scene.sleep(STALL_MS + 10_000)
  }
  other.kill()
  await scene.expectWrites(10_000, ({ replicas, minIsr }) => replicas.length > minIsr)
  other.start()
}

/** The second replica of a pair comes back although its disk is slow, and stays. */
async function stallAndSlow({ scene, degraded }: Cast): Promise<void> {
  const isPair = ({ topic }: Placed): boolean => topic === 'pair'
  degrade(degraded, LOG_DIR, 'hanging', STALL_MS)
  await scene.sleep(STALL_MS)
  degrade(degraded, LOG_DIR, 'slow', 30_000, 100)
  await scene.expectNone('not back', 8_000, (it) => isPair(it) && it.isr.length < 2)
  scene.moves.clear()
  await scene.sleep(20_000)
  await scene.expectNone('flapping', 0, (it) => isPair(it) && scene.moves.has(it.name))
}

/** A disk that has hung, and may still be slow, takes over from one that hangs now. */
async function twoHangs(cast: Cast, staysSlow: boolean): Promise<void> {
  const { scene, degraded } = cast
  const prng = scene.world.prng('two hangs')
  const wellMs = scene.world.nowMs + 20_000
  await handsOver(cast, LOG_DIR, 20_000)
  await scene.sleep(wellMs - scene.world.nowMs)
  // A probe makes three calls, so it takes 500 ms.
  if (staysSlow) degrade(degraded, LOG_DIR, 'slow', 40_000, 170)
  await scene.sleep(prng.int(2_000, 10_000))
  const next = prng.pick(scene.cluster.nodes.filter((it) => it !== degraded))
  // Nobody can take over from the only replica in sync.
  const alone = new Set(scene.partitions.flatMap(({ isr, name }) => (isr.length < 2 ? name : [])))
  degrade(next, LOG_DIR, 'hanging', DEGRADED_MS)
  // Writes that were under way when the hang began prove nothing.
  await scene.sleep(1_000)
  const endOf = ({ running }: ClusterNode): number => running?.parts.quorum.nextOffset ?? 0
  const withinMs = next === scene.controller && endOf(degraded) < endOf(next) ? ELECTING_MS : 11_000
  await scene.expectWrites(withinMs, (it) => it.replicas.length > it.minIsr && !alone.has(it.name))
}

/** The controller's disk hangs, and has the records without which a voter cannot help to commit. */
async function hangBeforeCatchingUp(cast: Cast): Promise<void> {
  const { scene, degraded } = cast
  const prng = scene.world.prng('behind')
  const wellMs = scene.world.nowMs + 20_000
  await handsOver(cast, LOG_DIR, 20_000)
  await scene.sleep(wellMs - prng.int(100, 1_000) - scene.world.nowMs)
  const alone = new Set(scene.partitions.flatMap(({ isr, name }) => (isr.length < 2 ? name : [])))
  degrade(present(scene.controller, 'a controller'), LOG_DIR, 'hanging', DEGRADED_MS)
  await scene.sleep(wellMs - scene.world.nowMs)
  if (prng.chance(0.5)) degrade(degraded, LOG_DIR, 'slow', 40_000, 170)
  await scene.sleep(1_000)
  await scene.expectWrites(
    ELECTING_MS,
    (it) => it.replicas.length > it.minIsr && !alone.has(it.name),
  )
}

/** The metadata log's dir is well again, but not yet for long, when the data dir hangs. */
async function twoDirs(cast: Cast): Promise<void> {
  const { scene, degraded } = cast
  degrade(degraded, LOG_DIR, 'hanging', STALL_MS)
  await scene.sleep(STALL_MS + 10_000)
  await handsOver(cast, SECOND_DIR)
}

/** All disks stall together, and then each in its turn while the others are quick. */
async function overloadedInTurns(cast: Cast): Promise<void> {
  const { scene } = cast
  const { nodes } = scene.cluster
  const prng = scene.world.prng('in turns')
  for (const node of nodes) degrade(node, LOG_DIR, 'hanging', STALL_MS)
  await scene.sleep(STALL_MS + 2_000)
  for (const node of [...nodes, ...nodes]) {
    const forMs = prng.int(2_500, STALL_MS)
    degrade(node, LOG_DIR, 'hanging', forMs)
    await scene.sleep(forMs)
  }
  await expectNoMoves(cast, 5_000)
}

/** The signal comes before or after the verdict. The process ends only when its disk lets it. */
async function sigterm({ scene, degraded, degradation }: Cast): Promise<void> {
  degrade(degraded, LOG_DIR, degradation, 40_000)
  await scene.sleep(scene.world.prng('sigterm').int(0, 5_000))
  const stopped = degraded.stop()
  await scene.expectNone('not handed over', 12_000, ({ leader }) => leader === degraded.id)
  await scene.expectQuickWrites(8_000, ({ topic }) => topic === 'flushed')
  await scene.sleep(10_000)
  if ((scene.controller ?? degraded) === degraded)
    throw new Violation('controller', 'it has no successor')
  await stopped
  if (degraded.machine.volume.has(`${LOG_DIR}/highwater.probe`))
    throw new Violation('leftover', 'the probe outlasts a clean stop')
  await scene.sleep(30_000)
  degraded.start()
  await scene.expectNone('not back', 20_000, (it) => it.isr.length < it.replicas.length)
}

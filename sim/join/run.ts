/** Runs one seed of the join profile: a single node grows to three, and has accidents while programs work. */
import type { Trace } from '#foundation/simulated'
import { METADATA_LOG_DIRECTORY } from '#broker/quorum'
import { ClusterClient } from '#client'
import { Growth } from '../../src/app/cli/grow/grow-driver.ts'
import { KAFKA_PORT, LOG_DIR } from '../cluster/profile.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { accidents } from './accidents.ts'
import type { JoinProfile } from './profile.ts'
import { JoinScene } from './scene.ts'

const METADATA_SEGMENT = `${LOG_DIR}/${METADATA_LOG_DIRECTORY}/${'0'.repeat(20)}.log`

export function runJoin(profile: JoinProfile, trace: Trace): Promise<Outcome> {
  const scene = new JoinScene(profile.replicated, trace)
  return runToEnd(scene, () => play(scene, profile), { forMs: 15 * 60_000 })
}

async function play(scene: JoinScene, profile: JoinProfile): Promise<void> {
  await joinThree(scene, profile)
  await grow(scene)
  for (const accident of profile.accidents) {
    await scene.whenWhole()
    scene.snapshot(scene.nodes, true)
    await scene.whenCommitted()
    await scene.whenWhole()
    scene.world.note(`nemesis: one of the ${accident}`)
    await accidents[accident](scene)
    scene.count(accident)
  }
  await scene.whenWhole()
  checkMetadataLogs(scene)
  scene.startProgram()
  for (const program of scene.programs) program.endAfterNextCommit()
  await scene.poller.until('a commit of each program', () =>
    scene.programs.every(({ hasEnded }) => hasEnded),
  )
  for (const node of scene.nodes) node.kill()
}

/** Keeps a snapshot of each stage. */
async function joinThree(scene: JoinScene, { hasEarlyOutage }: JoinProfile): Promise<void> {
  const { first, nodes } = scene
  first.startWith({ listeners: `PLAINTEXT://${first.plan.host}:${KAFKA_PORT}` })
  while (scene.programs.length < scene.profile.log.programs) scene.startProgram()
  await scene.whenCommitted()
  scene.snapshot([first], false)
  await scene.takeDown([first])
  scene.snapshot([first], false)
  await scene.bringUp(nodes)
  await scene.whenUp(nodes)
  if (hasEarlyOutage) {
    const down = scene.prng.pick([[first], nodes])
    await scene.takeDown(down)
    await scene.bringUp(down)
    await scene.whenUp(nodes)
  }
  scene.snapshot(nodes, false)
}

async function grow({ operator, first }: JoinScene): Promise<void> {
  const io = { ...operator.io, fetchJson: () => Promise.reject(new Error('There is no HTTP')) }
  const client = new ClusterClient(
    io,
    [{ host: first.plan.host, port: KAFKA_PORT }],
    10_000,
    'grow',
  )
  await new Growth(client, { throttle: null, say() {}, signal: new AbortController().signal }).run()
  await client.close()
}

/** No run is long enough for a second segment. */
function checkMetadataLogs({ nodes }: JoinScene): void {
  const logs = nodes.map(({ machine }) =>
    machine.process('reader').io.disk.readFile(METADATA_SEGMENT),
  )
  const sizeBytes = Math.min(...logs.map(({ length }) => length))
  if (new Set(logs.map((log) => log.toString('latin1', 0, sizeBytes))).size === 1) return
  throw new Violation('metadata differs', 'the voters have different records at the same offsets')
}

/** What happens to the disks and addresses of a whole cluster. The operator does what a refusal advises. */
import { Violation } from '../violation.ts'
import type { Accident } from './profile.ts'
import type { JoinScene, JoinedNode } from './scene.ts'

export const accidents: Record<Accident, (scene: JoinScene) => Promise<void>> = {
  async wipes(scene) {
    const node = scene.prng.pick(scene.nodes)
    const down = scene.prng.pick([[node], scene.nodes])
    await scene.takeDown(down)
    node.replaceDisk(null)
    await scene.bringUp(down)
  },

  /** A voter that has forgotten its votes may start only while the others have a leader. */
  async rollbacks(scene) {
    const node = scene.prng.pick(scene.nodes)
    const older = scene.snapshots.filter(({ id, isGrown }) => id === node.id && (isGrown || id > 1))
    await scene.takeDown([node])
    node.replaceDisk(scene.prng.pick(older).disk)
    await scene.poller.until('a controller', () =>
      scene.nodes.some(({ running }) => running?.parts.controller.isActive),
    )
    await scene.bringUp([node])
  },

  /** One other node answers, or both. They need not have a leader. */
  async 'rollbacks to one voter'(scene) {
    const { first, nodes, prng } = scene
    const down = prng.pick([[first], [first, prng.pick(nodes.slice(1))]])
    await scene.takeDown(down)
    rollBackFirst(scene)
    await scene.pause(prng.pick([0, 3_000]))
    first.join(nodes)
    await expectRefusal(scene, first)
    first.replaceDisk(null)
    await scene.bringUp(down)
  },

  /** The others are down or cut off at first. Nothing can protect a client then, so none gets through. */
  async 'unnoticed rollbacks to one voter'(scene) {
    const { first, nodes, prng, poller } = scene
    const { network } = scene.world
    const others = nodes.slice(1)
    const down = prng.pick([[], others, others])
    await scene.takeDown([first, ...down])
    rollBackFirst(scene)
    const cutOff = [...scene.programs, ...(down.length === 0 ? others : [])]
    network.partition(
      [first.machine],
      cutOff.map(({ machine }) => machine),
    )
    // Each start raises its epoch, up to that of the others or beyond.
    for (let starts = prng.int(1, 3); starts > 0; starts--) {
      first.kill()
      first.join(nodes)
      await scene.whenUp([first])
    }
    for (const { machine } of others) {
      network.unblock(machine, first.machine)
      network.unblock(first.machine, machine)
    }
    await scene.bringUp(down)
    await scene.pause(1_000)
    await poller.until('the end of the old copy', () => !first.isAlive)
    network.heal()
    first.mustBeRefused = false
    first.replaceDisk(null)
    await scene.bringUp([first])
  },

  /** Copies of the running or stopped cluster start with their own list. One may be left out. */
  async 'cloned clusters'(scene) {
    const { nodes, prng } = scene
    const down = prng.pick([[], nodes])
    await scene.takeDown(down)
    const copies = nodes.map((node) => scene.clone(node))
    await scene.bringUp(down)
    await scene.whenWhole()
    const started = copies.toSpliced(prng.int(0, 5), 1)
    const check = watchOriginal(scene)
    for (let starts = prng.pick([1, 1, 2]); starts > 0; starts--) {
      await scene.bringUp(started, copies)
      await scene.poller.until('the copies to serve', () => {
        check()
        for (const copy of started) checkAddresses(copy, copies)
        return started.every(({ isUp }) => isUp)
      })
      await scene.pause(3_000)
      await scene.takeDown(started)
    }
    check()
  },

  /** A copy starts with the original's list, or with its own address in that list. */
  async 'cloned nodes'(scene) {
    const { nodes, prng } = scene
    const copy = scene.clone(prng.pick(nodes))
    const check = watchOriginal(scene)
    copy.mustBeRefused = true
    copy.join(prng.pick([nodes, nodes.with(copy.id - 1, copy)]), { listeners: 'PLAINTEXT://:9092' })
    await expectRefusal(scene, copy)
    check()
  },

  'moved clusters': (scene) => move(scene, scene.nodes, scene.nodes),

  /** One or two. The nodes that stay get the new list, or keep running with the old one. */
  'moved nodes'(scene) {
    const { nodes, prng } = scene
    const moved = prng.pick([[prng.pick(nodes)], nodes.toSpliced(prng.int(0, 2), 1)])
    return move(scene, moved, prng.pick([moved, nodes]))
  },
}

async function move(
  scene: JoinScene,
  moved: readonly JoinedNode[],
  down: readonly JoinedNode[],
): Promise<void> {
  await scene.takeDown(down)
  scene.moveTo(scene.nodes.map((node) => (moved.includes(node) ? scene.clone(node) : node)))
  // The old addresses then give no answer at all.
  if (scene.prng.chance(0.5)) for (const node of moved) node.powerCut()
  await scene.bringUp(scene.nodes.filter(({ isAlive }) => !isAlive))
}

function rollBackFirst({ first, prng, snapshots }: JoinScene): void {
  first.replaceDisk(prng.pick(snapshots.filter(({ id, isGrown }) => id === 1 && !isGrown)).disk)
  first.mustBeRefused = true
}

async function expectRefusal({ poller }: JoinScene, node: JoinedNode): Promise<void> {
  await poller.until('a refusal', () => node.isUp || !node.isAlive)
  if (node.isUp) throw new Violation('copy serves', `node ${node.id} on ${node.plan.host}`)
  node.mustBeRefused = false
}

/** Returns a check that the cluster's voters, leader and registrations are still the same. */
function watchOriginal({ nodes }: JoinScene): () => void {
  const describe = (): string => {
    const states = nodes.map(({ id, running }) => {
      const { epoch, voters = [] } = running?.parts.quorum ?? {}
      const hosts = voters.map(({ endpoints }) => endpoints[0]?.host).join(' ')
      return `epoch ${epoch} of ${hosts}, broker epoch ${running?.metadata.image.cluster.broker(id)?.epoch}`
    })
    return states.join('; ')
  }
  const before = describe()
  return () => {
    if (describe() !== before)
      throw new Violation('original disturbed', `${before} has become ${describe()}`)
  }
}

/** A copy that serves must send neither its clients nor its followers to the original. */
function checkAddresses({ running }: JoinedNode, copies: readonly JoinedNode[]): void {
  for (const { id, endpoints } of running?.metadata.image.cluster.brokers.values() ?? []) {
    const old = endpoints.find(({ host }) => host !== copies[id - 1]?.plan.host)
    if (old !== undefined) throw new Violation('old address', `broker ${id} is on ${old.host}`)
  }
}

/** The quorum moves to another listener, as in docs/operations/security/running-cluster.md. */
import { expect, it } from 'vitest'

import type { NodeCore } from '../../../src/app/node/node-core.ts'
import { CLUSTER_ID, sourceOf } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'
import { JoiningWorld } from './join.fixture.ts'

const VOTERS = [1, 2, 3]
const BROKER = 4
const NODES = [...VOTERS, BROKER]
const PORTS = { CONTROLLER: 9093, SECURED: 9095 }
type Names = readonly [keyof typeof PORTS, ...(keyof typeof PORTS)[]]
const STEPS: Names[] = [['CONTROLLER', 'SECURED'], ['SECURED', 'CONTROLLER'], ['SECURED']]

const QUORUM_KEYS = {
  'cluster.join': (port: number) => NODES.map((id) => `m${id}:${port - 1}`),
  'controller.quorum.bootstrap.servers': (port: number) => VOTERS.map((id) => `m${id}:${port}`),
  'controller.quorum.voters': (port: number) => VOTERS.map((id) => `${id}@m${id}:${port}`),
}
type QuorumKey = keyof typeof QUORUM_KEYS

function settingsOf(key: QuorumKey, id: number, names: Names): Settings {
  const own = id === BROKER ? [] : names.toSorted().map((it) => `${it}://m${id}:${PORTS[it]}`)
  return {
    'node.id': String(id),
    'process.roles': id === BROKER ? 'broker' : 'broker,controller',
    [key]: QUORUM_KEYS[key](PORTS[names[0]]).join(),
    listeners: [`PLAINTEXT://m${id}:9092`, ...own].join(),
    'controller.listener.names': names.join(),
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURED:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.secured.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";',
    'log.flush.journal.bytes': '0',
    'log.dir.reserve.bytes': '0',
  }
}

async function grow(world: JoiningWorld): Promise<void> {
  await world.startAlone(1)
  await world.stop(1)
  const autoJoin = { 'controller.quorum.auto.join.enable': 'true' }
  await Promise.all(VOTERS.map((id) => world.join(id, autoJoin)))
  await world.join(BROKER, settingsOf('cluster.join', BROKER, ['CONTROLLER']))
  await world.until(() => NODES.every((id) => quorumOf(world, id).voters.length === 3))
}

function quorumOf(world: JoiningWorld, id: number): NodeCore['quorum'] {
  return (world.node(id).running.parts as NodeCore).quorum
}

it.for(Object.keys(QUORUM_KEYS) as QuorumKey[])(
  'with %s, nodes move to another controller listener one at a time',
  { tags: 'ci' },
  (key) => {
    const world = new JoiningWorld()
    const isStatic = key === 'controller.quorum.voters'
    const inUse = new Map(NODES.map((id) => [id, PORTS.CONTROLLER]))
    const start = (id: number, names: Names) => {
      inUse.set(id, PORTS[names[0]])
      const clusterId = isStatic ? CLUSTER_ID : undefined
      return world.node(id).launch({ ...sourceOf(settingsOf(key, id, names)), clusterId })
    }
    return world.run(async () => {
      await (isStatic ? Promise.all(NODES.map((id) => start(id, ['CONTROLLER']))) : grow(world))
      for (const names of STEPS) {
        for (const id of [1, BROKER, 2, 3]) {
          await world.stop(id)
          await start(id, names)
          await world.until(() => NODES.every((it) => quorumOf(world, it).leader.endpoint !== null))
          const ports = NODES.map((it) => quorumOf(world, it).leader.endpoint?.port)
          expect(ports, `node ${id} with ${names.join()}`).toEqual([...inUse.values()])
        }
      }
      expect(world.log.filter((line) => line.includes('node.waiting'))).toEqual([])
    })
  },
)

it('the voters learn of a new listener at once, not after a fetch timeout', { tags: 'ci' }, () => {
  const world = new JoiningWorld()
  return world.run(async () => {
    await grow(world)
    for (const id of VOTERS) {
      await world.stop(id)
      await world.join(id, {
        ...settingsOf('cluster.join', id, ['CONTROLLER', 'SECURED']),
        'controller.quorum.fetch.timeout.ms': '30000',
      })
      await world.sleep(500)
      const known = VOTERS.map((it) => quorumOf(world, it).voters.find((voter) => voter.id === id))
      expect(known.map((voter) => voter?.endpoints.length)).toEqual([2, 2, 2])
    }
  })
})

it('a node that changes the protocol of its controller port names the page', { tags: 'ci' }, () => {
  const world = new JoiningWorld()
  return world.run(async () => {
    await grow(world)
    await world.stop(2)
    void world.join(2, {
      ...settingsOf('cluster.join', 2, ['SECURED']),
      'cluster.join': 'm1,m2,m3',
      listeners: 'PLAINTEXT://m2:9092,SECURED://m2:9093',
    })
    await world.sleep(10_000)
    expect(world.node(2).log.join()).toContain('running-cluster.md')
  })
})

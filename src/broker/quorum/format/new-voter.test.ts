import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { NodeConnection } from '#kafka/rpc'
import { askPeer, listenAsUnformatted } from './new-voter-driver.ts'
import { judgeNewVoter } from './new-voter.ts'
import type { PeerReport } from './new-voter.ts'

test.each<[PeerReport[], number, string]>([
  [[], 0, 'format'],
  [['empty', 'empty'], 0, 'format'],
  [['empty', 'silent'], 0, 'wait'],
  [['empty', 'silent'], 60_000, 'format'],
  [['silent'], 60_000, 'wait'],
  [['silent', 'silent'], 60_000, 'wait'],
  [['empty', 'silent', 'silent'], 60_000, 'wait'],
  [['empty', 'unsure'], 60_000, 'wait'],
  [['unsure', 'neverMember'], 0, 'format'],
  [['wasMember', 'neverMember'], 0, 'wasMember'],
  [['empty', 'otherCluster'], 0, 'otherCluster'],
])(
  'an unformatted voter whose peers report %j decides after %i ms: %s',
  (reports, waitedMs, verdict) => {
    expect(judgeNewVoter(reports, waitedMs)).toBe(verdict)
  },
)

test('an unformatted voter answers other unformatted voters, and disconnects everybody else', async () => {
  const world = new World({ seed: 1 })
  const [asked, asker] = [world.machine('a'), world.machine('b')]
  const address = { host: asked.address, port: 9093 }
  await world.settle(listenAsUnformatted(asked.process('voter').io, address))
  const { io } = asker.process('voter')
  const peer = { id: 1, endpoints: [{ name: 'CONTROLLER', ...address }] }
  expect(await world.settle(askPeer(io, peer, { clusterId: 'c', nodeId: 2 }))).toBe('empty')
  const running = NodeConnection.connect({ ...io, ...address, clientId: 'raft', timeoutMs: 1000 })
  await expect(world.settle(running)).rejects.toMatchObject({ code: 'CLOSED' })
})

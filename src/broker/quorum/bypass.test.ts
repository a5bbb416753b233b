import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { Cluster } from './quorum-cluster.fixture.ts'
import { marked } from './quorum-node.fixture.ts'

const HANG_MS = 20_000

/** Three voters, of which a follower hangs. */
async function withHangingVoter(retainedBytes = 1_000_000) {
  const retention = { snapshotAfterBytes: 1, snapshotDelayMs: 3_000, retainedBytes }
  const cluster = await Cluster.start({ voters: 3, overrides: { retention } })
  await cluster.propose('before')
  await cluster.converged(1)
  const leader = await cluster.leader()
  const [first, second] = cluster.members.filter(({ id }) => id !== leader.id)
  const member = present(first, 'a follower')
  const running = present(member.running ?? undefined, 'it runs')
  member.machine.volume.stall(HANG_MS)
  running.quorum.isDiskStalled = true
  return { cluster, leader, member, running, other: present(second, 'another follower') }
}

test.for([1_000_000, 0])(
  'a voter whose disk hangs learns what is committed, and its log catches up later: %i bytes retained',
  async (retainedBytes) => {
    const { cluster, member, running } = await withHangingVoter(retainedBytes)
    for (let count = 2; count < 10; count++) {
      await cluster.propose(`during-${count}`)
      expect(await cluster.converged(count, 1_000)).toHaveLength(count)
      await cluster.world.run({ forMs: 1_000 })
    }
    await cluster.world.run({ forMs: HANG_MS })
    running.quorum.isDiskStalled = false
    await cluster.propose('after')
    expect(await cluster.converged(10)).toHaveLength(10)
    expect(running.failures).toEqual([])
    cluster.kill(member)
    await cluster.run(cluster.boot(member))
    expect(await cluster.converged(10)).toHaveLength(10)
  },
)

test('a voter whose disk hangs neither acknowledges nor applies an uncommitted record', async () => {
  const { cluster, leader, other } = await withHangingVoter()
  cluster.kill(other)
  leader.running.quorum.append([marked('uncommitted')])
  await cluster.world.run({ forMs: 2_000 })
  expect(await cluster.converged(1, 0)).toHaveLength(1)
})

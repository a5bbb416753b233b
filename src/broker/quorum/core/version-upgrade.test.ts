import { describe, expect, it } from 'vitest'
import { present } from '#foundation/base'
import { Cluster, endpointOf } from '../quorum-cluster.fixture.ts'
import { LOG_DIR } from '../quorum-node.fixture.ts'

async function staticQuorum(voters: number, observers = 0): Promise<Cluster> {
  const cluster = await Cluster.start({ voters, observers })
  await cluster.propose('before')
  await cluster.world.run({ forMs: 10_000 })
  return cluster
}

describe('raising kraft.version from 0 to 1', () => {
  it.each([1, 3])('writes %i voter(s) into the log, without an election', async (count) => {
    const cluster = await staticQuorum(count, 1)
    const { quorum } = (await cluster.leader()).running
    const { epoch } = quorum
    quorum.upgrade()
    await cluster.propose('after')
    expect(quorum.epoch).toBe(epoch)
    await cluster.converged(2)

    for (const member of cluster.members) cluster.kill(member)
    for (const member of cluster.members) await cluster.boot(member, { staticVoters: [] })
    expect(await cluster.converged(2)).toEqual(['after', 'before'])
    const voters = cluster.members
      .slice(0, count)
      .map(({ id, directoryId }) => ({ id, directoryId, endpoints: [endpointOf(id)] }))
    for (const { running } of cluster.members) {
      expect(running?.quorum).toMatchObject({ kraftVersion: 1, voters })
    }
  })

  it('waits for a voter that the leader has not heard from', async () => {
    const cluster = await staticQuorum(3)
    const first = present(
      cluster.members[(await cluster.leader()).id - 1],
      'The leader is a member',
    )
    cluster.kill(first)
    const { quorum } = (await cluster.leader()).running
    await cluster.world.run({ forMs: 5000 })
    expect(quorum.upgradeProblem()).toContain(`Voter ${first.id} has not told the leader`)
    await cluster.boot(first)
    await cluster.world.run({ forMs: 5000 })
    expect(quorum.upgradeProblem()).toBeNull()
  })

  it('never writes the directory id of a disk that was replaced', async () => {
    const cluster = await staticQuorum(3)
    const leader = await cluster.leader()
    const wiped = present(cluster.members[leader.id % 3], 'There is a follower')
    cluster.kill(wiped)
    wiped.machine.process('wipe').io.disk.removeTree(LOG_DIR)
    await cluster.format(wiped, 'anotherDirectory____AA')
    // Without endpoints it fetches, but does not announce itself.
    await cluster.boot(wiped, { endpoints: [] })
    await cluster.world.run({ forMs: 5000 })
    expect(leader.running.quorum.upgradeProblem()).toContain(`Voter ${wiped.id} has not told`)
  })
})

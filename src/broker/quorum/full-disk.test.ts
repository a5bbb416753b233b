/** A temporarily full disk fails the writes of that time, but never stops a node. */
import { describe, expect, it } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { Cluster, endpointOf } from './quorum-cluster.fixture.ts'
import type { QuorumMember } from './quorum-cluster.fixture.ts'

const LOG = /__cluster_metadata-0\/\d+\.log$/
const ELECTION = /quorum-state\.part$/

/** Makes the disk full from the `nth` write on. Returns a function that frees it. */
function fill(members: readonly QuorumMember[], path: RegExp, nth = 1): () => void {
  const ends = members.map(({ machine }) =>
    machine.volume.inject({
      operations: ['write'],
      path,
      nth,
      times: Infinity,
      effect: { kind: 'fail', code: 'NO_SPACE' },
    }),
  )
  return () => {
    for (const end of ends) end()
  }
}

function failuresOf({ members }: Cluster): string[] {
  return members.flatMap(({ running }) => running?.failures ?? [])
}

function membersOf({ members }: Cluster, ids: readonly number[]): QuorumMember[] {
  return members.filter(({ id }) => ids.includes(id))
}

async function othersThanLeader(cluster: Cluster): Promise<QuorumMember[]> {
  const leader = await cluster.leader()
  return cluster.members.filter(({ id }) => id !== leader.id)
}

describe('a full disk', () => {
  it('stalls followers and observers, which catch up when there is space', async () => {
    const cluster = await Cluster.start({ voters: 3, observers: 1 })
    await cluster.propose('before')
    await cluster.converged(1)
    const [voter, , observer] = await othersThanLeader(cluster)
    const makeRoom = fill([voter, observer] as QuorumMember[], LOG)
    await cluster.propose('meanwhile')
    await cluster.world.run({ forMs: 5_000 })
    expect(observer?.running?.listener.image.configs.ofDefaultBroker().size).toBe(1)
    makeRoom()
    expect(await cluster.converged(2)).toEqual(['before', 'meanwhile'])
    expect(failuresOf(cluster)).toEqual([])
  })

  it('that takes only some of the fetched batches does not keep the replica from catching up', async () => {
    const cluster = await Cluster.start({ voters: 3, observers: 1 })
    const observer = cluster.members[3] as QuorumMember
    cluster.kill(observer)
    await cluster.propose('a')
    const { id } = await cluster.leader()
    for (const member of cluster.members) if (member.id === id) cluster.kill(member)
    await cluster.propose('b')
    // One write for the records of each epoch.
    const makeRoom = fill([observer], LOG, 2)
    await cluster.boot(observer)
    await cluster.world.run({ forMs: 1_000 })
    makeRoom()
    expect(await cluster.converged(2)).toEqual(['a', 'b'])
    expect(failuresOf(cluster)).toEqual([])
  })

  it.each([
    ['the election', ELECTION],
    ['the first record of an epoch', LOG],
  ])(
    'that blocks the write of %s delays the leadership until there is space',
    async (_name, path) => {
      const cluster = await Cluster.start({ voters: 3 })
      await cluster.propose('before')
      const others = await othersThanLeader(cluster)
      const makeRoom = fill(others, path)
      for (const member of cluster.members) if (!others.includes(member)) cluster.kill(member)
      await cluster.world.run({ forMs: 10_000 })
      expect(others.some(({ running }) => running?.changes.at(-1)?.isSelf === true)).toBe(false)
      makeRoom()
      await cluster.propose('after')
      expect(await cluster.converged(2)).toEqual(['after', 'before'])
      expect(failuresOf(cluster)).toEqual([])
    },
  )

  it('on the leader makes it hand over to voters that have space', async () => {
    const cluster = await Cluster.start({ voters: 3 })
    await cluster.propose('before')
    const { id } = await cluster.leader()
    const makeRoom = fill(membersOf(cluster, [id]), /./)
    await cluster.propose('meanwhile')
    expect((await cluster.leader()).id).not.toBe(id)
    makeRoom()
    expect(await cluster.converged(2)).toEqual(['before', 'meanwhile'])
    expect(failuresOf(cluster)).toEqual([])
  })

  it('on the leader does not make it resign if the other voters are no majority', async () => {
    const cluster = await Cluster.start({ voters: 3 })
    await cluster.propose('before')
    const [other] = await othersThanLeader(cluster)
    cluster.kill(other as QuorumMember)
    const { id, running } = await cluster.leader()
    const makeRoom = fill(membersOf(cluster, [id]), /./)
    await expect(cluster.propose('meanwhile')).rejects.toThrow('Nobody acknowledges')
    await cluster.world.run({ forMs: 10_000 })
    expect(running.changes.at(-1)?.isSelf).toBe(true)
    makeRoom()
    await cluster.propose('after')
    expect(await cluster.converged(2)).toEqual(['after', 'before'])
  })

  it('on all voters blocks commits only until a majority has space again', async () => {
    const cluster = await Cluster.start({ voters: 3 })
    await cluster.propose('before')
    const [first, ...others] = cluster.members.map((member) => fill([member], /./))
    await expect(cluster.propose('meanwhile')).rejects.toThrow()
    for (const makeRoom of others) makeRoom()
    await cluster.propose('after')
    first?.()
    expect(await cluster.converged(2)).toEqual(['after', 'before'])
    expect(failuresOf(cluster)).toEqual([])
  })

  it('does not keep a voter from being closed', async () => {
    const cluster = await Cluster.start({ voters: 3 })
    const others = await othersThanLeader(cluster)
    fill(others, LOG)
    for (const member of cluster.members) if (!others.includes(member)) cluster.kill(member)
    await cluster.world.run({ forMs: 10_000 })
    const startedMs = cluster.world.nowMs
    for (const { running } of others)
      if (running !== null) await cluster.run(running.quorum.close())
    expect(cluster.world.nowMs - startedMs).toBeLessThan(2_000)
  })

  it('fails a voter change, which succeeds when there is space again', async () => {
    const cluster = await Cluster.start({ voters: 3, isDynamic: true })
    await cluster.propose('before')
    const { id, running } = await cluster.leader()
    const [leader] = cluster.members.filter((member) => member.id === id)
    const [voter] = await othersThanLeader(cluster)
    const removal = {
      clusterId: null,
      voterId: voter?.id ?? -1,
      voterDirectoryId: voter?.directoryId ?? '',
    }
    const makeRoom = fill([leader] as QuorumMember[], LOG)
    expect(await cluster.run(running.quorum.removeRaftVoter(removal))).toMatchObject({
      errorCode: errorCodes.KAFKA_STORAGE_ERROR,
    })
    expect(running.quorum.voters).toHaveLength(3)
    makeRoom()
    expect(await cluster.run(running.quorum.removeRaftVoter(removal))).toMatchObject({
      errorCode: errorCodes.NONE,
    })
    expect(failuresOf(cluster)).toEqual([])
  })

  it('is reported to the caller that adds a voter, even if it does not wait for the commit', async () => {
    const cluster = await Cluster.start({ voters: 1, observers: 1, isDynamic: true })
    await cluster.propose('before')
    await cluster.converged(1)
    await cluster.world.run({ forMs: 1_000 })
    const [leader, voter] = cluster.members as [QuorumMember, QuorumMember]
    const request = {
      clusterId: null,
      voterId: voter.id,
      voterDirectoryId: voter.directoryId,
      timeoutMs: 5_000,
      listeners: [endpointOf(voter.id)],
      ackWhenCommitted: false,
    }
    const { quorum } = (await cluster.leader()).running
    const makeRoom = fill([leader], LOG)
    expect(await cluster.run(quorum.addRaftVoter(request))).toMatchObject({
      errorCode: errorCodes.KAFKA_STORAGE_ERROR,
    })
    expect(quorum.voters).toHaveLength(1)
    makeRoom()
    // The new voter cannot write either, so nothing is committed: the answer does not wait for
    // that.
    fill([voter], LOG)
    expect(await cluster.run(quorum.addRaftVoter(request))).toMatchObject({
      errorCode: errorCodes.NONE,
    })
    expect(quorum.voters).toHaveLength(2)
  })
})

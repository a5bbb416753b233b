import { expect, test } from 'vitest'
import { createTopic, describeGroup } from '#client/admin'
import { GroupMember } from '../../../src/client/consumer/group-member.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'

test(
  'classic members share partitions, commit only in their generation, and join again after they were removed',
  inWorld(async (world) => {
    await createTopic(world.client(), { name: 't', partitions: 2 })
    const memberOf = () => new GroupMember(world.client(), 'g', ['t'])
    const [first, second] = [memberOf(), memberOf()]
    const commits = [{ topic: 't', partition: 0, offset: 0, metadata: '' }]
    let rebalanceCount = 0
    const join = async (member: GroupMember) =>
      (await member.join(() => (rebalanceCount += 1))).length
    await second.leave()
    expect([await join(first), await first.commit(commits)]).toEqual([2, true])
    await world.sleep(7_000)
    expect(rebalanceCount).toBe(0)

    const joining = join(second)
    await world.until(() => rebalanceCount === 1)
    expect(await Promise.all([join(first), joining])).toEqual([1, 1])

    await first.leave()
    expect(await first.commit(commits)).toBe(false)
    await world.until(() => rebalanceCount === 2)
    expect(await join(second)).toBe(2)
    const returning = join(first)
    await world.until(() => rebalanceCount === 3)
    expect(await Promise.all([returning, join(second)])).toEqual([1, 1])
    await Promise.all([first.leave(), second.leave()])
    expect((await describeGroup(world.client(), 'g')).members).toEqual([])
  }),
)

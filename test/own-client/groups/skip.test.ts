import { expect, test } from 'vitest'
import { inWorld } from '../../queue/queue-world.fixture.ts'
import { deleteAllRecords } from '../../../src/libraries/queue/rows-suite.fixture.ts'
import { GroupMember } from '../../../src/client/consumer/group-member.ts'
import { planSkip, skipRecord } from '../../../src/client/groups/skip.ts'

test(
  'a skip moves a stopped group by one record, and refuses whatever could move it further',
  inWorld(async (world) => {
    const queue = await world.open('q')
    for (const value of 'ab') await world.produce('q', value)
    const [client, place] = [world.client(), { topic: 'q', partition: 0 }]
    const plan = (expected: number | null = null, group = 'g') =>
      planSkip(client, group, place, expected)
    const member = new GroupMember(world.client(), 'g', ['q'])
    await member.join(() => {})
    const first = await plan(0)
    expect(first).toMatchObject({ offset: 0, current: null, obstacle: expect.any(String) })
    await expect(skipRecord(client, first)).rejects.toThrow('NON_EMPTY_GROUP')
    await member.leave()

    await skipRecord(client, first)
    await expect(skipRecord(client, first)).rejects.toThrow('has committed there by now')
    await expect(plan(0)).rejects.toThrow('it stands at offset 1, not at 0')
    await skipRecord(client, await plan())
    await expect(plan()).rejects.toThrow('it has read all records there')

    await world.produce('q', 'c')
    await deleteAllRecords(client, 'q')
    await expect(plan()).rejects.toThrow('the record at its offset 2 is deleted')
    queue.work(() => {})
    await world.sleep(1_000)
    await expect(plan(null, 'q')).rejects.toThrow('it is a queue')
  }),
)

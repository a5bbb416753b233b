/** What an inbox tells the program that it cannot serve. */
import { expect, test } from 'vitest'
import { deleteTopics } from '#client/admin'
import { replicated } from '../store-world.fixture.ts'
import { addTopic } from '../topics.fixture.ts'

test(
  'an inbox reports at once that it has stopped, although it has just reported that its topic is missing',
  replicated(async (place) => {
    await addTopic(place, 'in')
    await place.open({ inboxes: { in() {} } })
    await place.world.sleep(1000)
    await deleteTopics(place.world.client(), [{ name: 'in' }])
    await place.world.sleep(8000)
    expect(new Set(place.events())).toEqual(new Set(['log.inbox.failed']))
    await addTopic(place, 'in')
    await place.world.sleep(6000)
    expect(place.events().at(-1)).toBe('log.inbox.stopped')
  }),
)

test(
  'an inbox refuses to begin at a time in seconds',
  replicated(({ open }) =>
    expect(open({ inboxes: { in: { apply() {}, from: 1_800_000_000 } } })).rejects.toThrow(
      'in the year 1970',
    ),
  ),
)

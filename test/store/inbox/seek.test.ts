import { afterEach, expect, test, vi } from 'vitest'
import { ClusterTopics } from '../../../src/libraries/replicated-log/topics/cluster-topics.ts'
import type { InboxRecord, SeekOptions } from '../../../src/libraries/store/contracts.ts'
import { SENDS_ONLY } from '../outbox/outbox.fixture.ts'
import { loadedState } from '../rows.fixture.ts'
import { replicated } from '../store-world.fixture.ts'
import type { StoreSetup, Tx } from '../store-world.fixture.ts'
import { addTopic, produce, seekOf } from '../topics.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const FORWARDS = {
  ...SENDS_ONLY,
  inboxes: { in: (tx: Tx, { value }: InboxRecord) => void tx.send('mails', String(value)) },
}

/** A store that has applied the records a, b and c. */
async function openForwarder(place: StoreSetup) {
  await addTopic(place, 'in')
  await produce(place, 'in', 'abc')
  const store = await place.open(FORWARDS)
  await place.world.sleep(1000)
  const seek = (options: SeekOptions) => seekOf(store)('in', options)
  /** Each message's value, and which of that value's ids it has: 'a0 a1 a0'. */
  const sent = async (): Promise<string> => {
    await place.world.sleep(2000)
    const messages = store.read((view) => view.list('mails'))
    const idsOf = (value: string) => [
      ...new Set(messages.filter((it) => it.value === value).map(({ id }) => id)),
    ]
    return messages.map(({ id, value }) => `${value}${idsOf(value).indexOf(id)}`).join(' ')
  }
  return { store, seek, sent }
}

test(
  'a seek that goes back is rejected unless it chooses the ids, and one that does not needs no choice',
  replicated(async (place) => {
    const { seek, sent } = await openForwarder(place)
    for (const to of ['start', new Date(0), 2] as const)
      await expect(seek({ to, partition: 0 })).rejects.toThrow(/goes back.*'same'.*'new'/)
    await expect(seek({ to: 'start', ids: 'fresh' as 'new' })).rejects.toThrow("ids is 'fresh'")
    await expect(seek({ to: 'none', ids: 'new' })).rejects.toThrow('takes no ids')
    for (const to of ['end', 3] as const)
      expect(await seek({ to, partition: 0 })).toEqual([{ partition: 0, offset: 3 }])
    expect(await sent()).toBe('a0 b0 c0')
  }),
)

test(
  "after a seek back, 'new' gives ids that no run has had, and 'same' those of each record's last run",
  replicated(async (place) => {
    const { seek, sent } = await openForwarder(place)
    const steps: Array<[SeekOptions, string]> = [
      [{ to: 'start', ids: 'same' }, 'a0 b0 c0'],
      [{ to: 1, partition: 0, ids: 'new' }, 'b1 c1'],
      [{ to: 2, partition: 0, ids: 'new' }, 'c2'],
      [{ to: 'start', ids: 'same' }, 'a0 b1 c2'],
      [{ to: 'start', ids: 'new' }, 'a1 b2 c3'],
    ]
    let expected = 'a0 b0 c0'
    for (const [options, added] of steps) {
      await seek(options)
      expect(await sent()).toBe((expected += ` ${added}`))
    }
  }),
)

test(
  'new ids cover all that was ever applied, survive other seeks, and stop an instance that cannot make them',
  replicated(async (place) => {
    await (await openForwarder(place)).store.close()
    const idle = await place.open()
    // Highwater 0.8 applies a partition only if this field has the topic's id.
    const hasTopicId = async () =>
      (await loadedState(idle)).tables.get('inbox:in')?.get('0')?.includes('"topicId"')
    await seekOf(idle)('in', { to: 1, partition: 0, ids: 'same' })
    expect(await hasTopicId()).toBe(true)
    await seekOf(idle)('in', { to: 'start', ids: 'new' })
    await seekOf(idle)('in', { to: 1, partition: 0 })
    await seekOf(idle)('in', { to: 'none' })
    expect(await hasTopicId()).toBe(false)
    const store = await place.open(FORWARDS)
    await place.world.sleep(2000)
    const messages = store.read((view) => view.list('mails'))
    expect(messages.map(({ value }) => value).join('')).toBe('abcbc')
    expect([new Set(messages.map(({ id }) => id)).size, await hasTopicId()]).toEqual([5, true])
  }),
)

test(
  'a seek to the end does not go back over records that the inbox applies during the call',
  replicated(async (place) => {
    const { seek, sent } = await openForwarder(place)
    const spy = vi.spyOn(ClusterTopics.prototype, 'offsets')
    spy.mockImplementationOnce(async function (this: ClusterTopics, ...all) {
      const places = await this.offsets(...all)
      await produce(place, 'in', 'd')
      await place.world.sleep(1000)
      return places
    })
    expect(await seek({ to: 'end' })).toEqual([{ partition: 0, offset: 4 }])
    expect(await sent()).toBe('a0 b0 c0 d0')
  }),
)

/** The replicated log `shop` and the job queue `mails`, with something to lose in each part. */
import { expect, onTestFinished, vi } from 'vitest'
import { FinalError, openQueue } from '#libraries/queue/package'
import { openStateMachine } from '#libraries/replicated-log/package'
import { WAIT_MS } from '../harness/test-cluster.ts'

const HOUR_MS = 3_600_000

export async function openShop(brokers: string) {
  const shop = await openStateMachine('shop', {
    brokers,
    version: 1,
    initial: () => ({ items: [] as string[] }),
    apply: (state, item: string) => void state.items.push(item),
  })
  onTestFinished(() => shop.close())
  return shop
}

export async function openMails(brokers: string) {
  const mails = await openQueue<string>('mails', { brokers, keepHistoryMs: HOUR_MS, onError() {} })
  onTestFinished(() => mails.close())
  return mails
}

/** Leaves no program running. */
export async function fillOwners(brokers: string): Promise<void> {
  const shop = await openShop(brokers)
  for (const item of 'ab') {
    await shop.commit(item)
    await shop.snapshot()
  }
  await shop.commit('c')
  await shop.close()

  const working = await openMails(brokers)
  await working.add('bad', { id: 'bad' })
  const done = await working.add('done', { delayMs: 1_000 })
  working.work(({ value }) => {
    if (value === 'bad') throw new FinalError('Cannot send')
  })
  await vi.waitFor(async () => {
    for (const id of [done, 'bad']) expect(await working.history(id)).toHaveLength(1)
  }, WAIT_MS)
  await working.close()

  const mails = await openMails(brokers)
  await mails.add('waiting', { id: 'waiting' })
  await mails.add('later', { id: 'later', delayMs: HOUR_MS })
  await mails.schedule('report', { cron: '0 3 29 2 *' }, 'report')
  await mails.close()
}

/** Both work, and have all that {@link fillOwners} has left. Jobs with the value `extra` do not count. */
export async function expectOwnersIntact(brokers: string): Promise<void> {
  const shop = await openShop(brokers)
  await shop.commit('d')
  await shop.snapshot()
  expect(shop.state.items.join('')).toBe('abcd')
  await shop.close()

  const mails = await openMails(brokers)
  const ran: string[] = []
  await mails.add('duplicate', { id: 'waiting' })
  await mails.add('new', { delayMs: 200 })
  await mails.retryDeadLetters()
  mails.work(({ value }) => {
    if (value !== 'extra') ran.push(value)
  })
  await vi.waitFor(async () => {
    expect(ran.length).toBeGreaterThanOrEqual(3)
    expect(await mails.counts()).toMatchObject({ waiting: 0, delayed: 1, dead: 0 })
  }, WAIT_MS)
  expect(ran.sort()).toEqual(['bad', 'new', 'waiting'])
  expect(await mails.schedules()).toMatchObject([{ name: 'report' }])
  await mails.close()
}

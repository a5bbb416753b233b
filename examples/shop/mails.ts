/**
 * Each order gets a mail with its result, and an accepted one a survey later. The jobs come from the
 * log and not from the request, so no crash can come between an order and its mail.
 */
import type { Queue } from 'highwater/queue'
import { placedBy } from './orders.ts'
import type { Orders } from './orders.ts'

export interface Mail {
  readonly to: string
  readonly order: string
  readonly subject: 'accepted' | 'refused' | 'survey'
}

/**
 * Runs until the signal fires. Every instance runs it, and changes come again after a crash. The id of
 * the change prevents second jobs.
 */
export async function queueMails(
  orders: Orders,
  mails: Queue<Mail>,
  { surveyMs, signal }: { surveyMs: number; signal: AbortSignal },
): Promise<void> {
  const reader = await orders.openReader('mails', { results: true })
  try {
    for await (const stored of reader.changes({ follow: true, signal })) {
      const order = placedBy(stored)
      if (order?.email) {
        // A release before version 3 may have added these jobs already, under the order's id.
        const id = stored.version < 3 ? order.id : stored.id
        const add = (subject: Mail['subject'], to: string, delayMs: number) =>
          mails.add({ to, order: order.id, subject }, { id: `${subject}-${id}`, delayMs })
        await Promise.all([
          add(order.result, order.email, 0),
          order.result === 'accepted' && add('survey', order.email, surveyMs),
        ])
      }
      if (stored.change.type === 'forget') {
        for await (const { id, value } of unsentMails(mails))
          if (value && stored.change.ids.includes(value.order)) await mails.cancel(id)
      }
      reader.ack(stored.offset)
    }
  } finally {
    await reader.close()
  }
}

/** With repeats: a delayed job moves now and then, and one listing could miss it. */
export async function* unsentMails(mails: Queue<Mail>) {
  for (const state of ['delayed', 'delayed', 'waiting'] as const) yield* mails.jobs(state)
}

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

/** Runs until the signal fires. Changes may come twice, and then the ids prevent second jobs. */
export async function queueMails(
  orders: Orders,
  mails: Queue<Mail>,
  { surveyMs, signal }: { surveyMs: number; signal: AbortSignal },
): Promise<void> {
  const reader = await orders.openReader('mails')
  try {
    for await (const stored of reader.changes({ follow: true, signal })) {
      const order = placedBy(orders, stored)
      if (order?.email) {
        const add = (subject: Mail['subject'], to: string, delayMs: number) =>
          mails.add({ to, order: order.id, subject }, { id: `${subject}-${order.id}`, delayMs })
        await Promise.all([
          add(order.result, order.email, 0),
          order.result === 'accepted' && add('survey', order.email, surveyMs),
        ])
      }
      for (const id of stored.change.type === 'forget' ? stored.change.ids : []) {
        await mails.cancel(`${orders.state.orders[id]?.result}-${id}`)
        await mails.cancel(`survey-${id}`)
      }
      reader.ack(stored.offset)
    }
  } finally {
    await reader.close()
  }
}

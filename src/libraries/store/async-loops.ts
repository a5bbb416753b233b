/**
 * Rejects a transaction's function with asynchronous code in it, such as `forEach(async …)`. A use of `tx`
 * there would happen after the transaction's other writes were stored, too late to roll them back.
 * The promises that a run leaves pending cannot show this, because a logger leaves some too.
 */
import { invalid } from './errors.ts'

/** Throws LogError INVALID. It does not see into the functions that `work` calls. */
export function refuseAsyncLoop(action: string, work: object): void {
  const text = Function.prototype.toString.call(work)
  const start = text.includes('await') ? text.search(/\basync\b/) : -1
  if (start < 0 || !/\bawait\b/.test(text.slice(start))) return
  throw invalid(
    action,
    "the text of its function has the word 'async' and, after it, 'await', as with forEach(async ...). Only a part of its writes might be stored, and it may run several times. Await what it needs before the transaction, and send what must follow to an outbox. If the words are in a comment or a string, move that out of the function",
  )
}

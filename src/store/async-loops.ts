/**
 * Finds `forEach(async …)` in the source of a transaction's function. The writes after its first
 * `await` would come when the others are stored, and what it throws would not stop those.
 *
 * The promises that a run leaves pending cannot show this, because a logger leaves some too.
 */
import { invalid } from './errors.ts'

const ASYNC_LOOP = /\.(forEach|map|flatMap|filter|reduce|find|some|every)\(\s*async[\s(]/
const COMMENT_OR_STRING = /\/\/.*|\/\*[^]*?\*\/|(['"`])(?:\\[^]|(?!\1)[^\\])*\1/g

/** Throws LogError INVALID. It does not see into the functions that `work` calls. */
export function refuseAsyncLoop(action: string, work: object): void {
  const source = Function.prototype.toString.call(work)
  if (!source.includes('async')) return
  const [, method] = ASYNC_LOOP.exec(source.replaceAll(COMMENT_OR_STRING, '')) ?? []
  if (method === undefined) return
  throw invalid(
    action,
    `its function has ${method}(async ...), so only a part of its writes would be stored. Await what it needs before the transaction, and send what must follow to an outbox`,
  )
}

/**
 * Finds the records in a store's log that had no effect, because a concurrent writer's record came
 * first (`../revisions.ts`). It loads no row.
 */
import { parseObject, splitSnapshot } from '#libraries/state-machine'
import type { RecordSource } from '#libraries/state-machine/description'
import { STORE_VERSIONS } from '../format.ts'
import { countingFrom, decisionOf, firstProven } from '../revisions.ts'
import type { Decision, Head } from '../revisions.ts'

interface Range {
  readonly start: number
  readonly end: number
}

/** The offsets of those among `shown`. Rejects with LogError. */
export async function findLostRecords(
  source: RecordSource,
  log: Range & { readonly version: number },
  shown: Range,
): Promise<Set<number>> {
  const lost = new Set<number>()
  if (log.version !== STORE_VERSIONS.second) return lost
  const first =
    (await firstProven(decisionsIn(source, shown.start, log.end))) ??
    (await lastRevision(source, log, shown.start))
  const counts = countingFrom(first)
  for await (const decision of decisionsIn(source, shown.start, shown.end))
    if (!counts(decision)) lost.add(decision.offset)
  return lost
}

/**
 * For the end of a log, where no record from `offset` on names another. The only one of them that can
 * count names the latest revision, and does so first. Returns its offset, or else any below `offset`.
 */
async function lastRevision(source: RecordSource, log: Range, offset: number): Promise<number> {
  let named = -1
  for await (const { revision = -1 } of decisionsIn(source, offset, log.end))
    if (revision < offset) named = Math.max(named, revision)
  if (named < 0) return -1
  if (named + 1 < log.start) {
    // A trimmed record may have come first. The snapshot covers those.
    const revision = revisionIn(await source.newestSnapshot())
    if (revision > named) return revision
  }
  for await (const decision of decisionsIn(source, Math.max(log.start, named + 1), log.end))
    if (decision.revision === named) return decision.offset
  return -1
}

function revisionIn(snapshot: Uint8Array | undefined): number {
  const { state } = splitSnapshot(snapshot ?? Buffer.of())
  const head: Partial<Head> = parseObject(state.toString('utf8', 0, state.indexOf('\n')))
  return head.revision ?? -1
}

async function* decisionsIn(source: RecordSource, offset: number, offsetEnd: number) {
  for await (const record of source.records(offset, offsetEnd)) {
    let decision: Decision | null = null
    try {
      decision = decisionOf(record)
    } catch (error) {
      // Another program has written it.
      if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error
    }
    if (decision !== null) yield decision
  }
}

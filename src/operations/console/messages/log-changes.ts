/** The call that reads the changes of a replicated log, and the texts of the log's errors. */

import * as v from 'valibot'
import { describeLog, findLog } from '#libraries/replicated-log/inspect'
import { describeStoreRecord, findLostRecords, isUpkeep } from '#libraries/store/description'
import type { LogCalls } from '../contract/index.ts'
import { natural, rowLimit, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { readingsOf } from '../core/stores.ts'
import { errorsOf } from './store-errors.ts'

export const logChanges: Endpoint<LogCalls['logChanges']> = {
  query: v.object({
    log: topicName,
    from: v.nullable(natural),
    before: v.optional(natural),
    limit: rowLimit,
  }),
  async run({ cluster, client }, { log, from, before, limit: count }) {
    const owner = await findLog(client, log)
    const { stop, snapshotFailure, changes, unknown } = await describeLog(client, owner, {
      from,
      before,
      count,
      isUpkeep,
      summarize: describeStoreRecord,
      findIgnored: findLostRecords,
    })
    const waits = (await readingsOf(cluster, [log])).get(log)?.status?.waits ?? []
    return {
      errors: waits.flatMap((wait) => errorsOf(log, wait)),
      cause: stop?.message ?? null,
      snapshotCause: snapshotFailure?.message ?? null,
      changes,
      unknown,
    }
  },
}

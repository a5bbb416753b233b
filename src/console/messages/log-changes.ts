import * as v from 'valibot'
import { describeLog, findLog } from '../../replicated/inspect/index.ts'
import { describeStoreRecord, findLostRecords } from '../../store/description/index.ts'
import type { LogCalls } from '../contract/index.ts'
import { natural, rowLimit, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

export const logChanges: Endpoint<LogCalls['logChanges']> = {
  query: v.object({ log: topicName, from: v.nullable(natural), limit: rowLimit }),
  async run({ client }, { log, from, limit: count }) {
    const owner = await findLog(client, log)
    const { stop, snapshotFailure, changes, unknown } = await describeLog(client, owner, {
      from,
      count,
      summarize: describeStoreRecord,
      findIgnored: findLostRecords,
    })
    return {
      cause: stop?.message ?? null,
      snapshotCause: snapshotFailure?.message ?? null,
      changes,
      unknown,
    }
  },
}

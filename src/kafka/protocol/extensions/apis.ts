import type { Api } from '../api.ts'
import { HttpCallApi } from './32001-http-call.ts'
import { ActAsUserApi } from './32002-act-as-user.ts'
import { RestoreAppendApi } from './32003-restore-append.ts'
import { HoldTransactionsApi } from './32004-hold-transactions.ts'
import { LoadSharePartitionsApi } from './32005-load-share-partitions.ts'
import { AppendAtEndApi } from './32006-append-at-end.ts'
import { EraseRecordsApi } from './32007-erase-records.ts'
import { ProbeDisksApi } from './32008-probe-disks.ts'
import { FlushGroupApi } from './32009-flush-group.ts'
import { DescribeStallsApi } from './32010-describe-stalls.ts'

/** The `clientSoftwareName` of our nodes and commands. ApiVersions lists our own APIs only to them. */
export const HIGHWATER_SOFTWARE_NAME = 'highwater'

/** The APIs that Apache Kafka does not have, by key. */
export const highwaterApis: ReadonlyMap<number, Api> = new Map(
  [
    HttpCallApi,
    ActAsUserApi,
    RestoreAppendApi,
    HoldTransactionsApi,
    LoadSharePartitionsApi,
    AppendAtEndApi,
    EraseRecordsApi,
    ProbeDisksApi,
    FlushGroupApi,
    DescribeStallsApi,
  ].map((api: Api) => [api.key, api]),
)

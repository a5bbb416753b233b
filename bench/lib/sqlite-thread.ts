/** `node:sqlite` in a worker thread. Each message is one transaction, and gets an empty answer. */
import { parentPort, workerData } from 'node:worker_threads'
import { nodeSqlite, openSqlite } from './stores.ts'
import type { Value } from './stores.ts'

const database = openSqlite(nodeSqlite(), workerData as string)
parentPort?.on('message', (records: Value[]) => {
  database.commit(records)
  parentPort?.postMessage(null, [])
})

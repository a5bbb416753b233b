/** The entry point of a worker thread that decompresses and scans produced batches. */
import { serveJobs } from '../../io/node/jobs/index.ts'
import { summarizeBatch } from '../../records/index.ts'

serveJobs(summarizeBatch)

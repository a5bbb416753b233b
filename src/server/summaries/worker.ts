/**
 * The entry point of a worker thread that decompresses produced batches and validates their
 * records. It returns only a summary of each batch, not the decompressed bytes.
 */
import { serveJobs } from '../../io/node/jobs/index.ts'
import { summarizeBatch } from '../../records/index.ts'

serveJobs(summarizeBatch)

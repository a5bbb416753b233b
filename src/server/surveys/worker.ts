/** The entry point of a worker thread that decompresses and scans produced batches. */
import { serveJobs } from '../../io/node/jobs/index.ts'
import { surveyProduced } from '../../records/index.ts'

serveJobs(surveyProduced)

/** The entry of a thread that surveys produced batches. */
import { serveJobs } from '../../io/node/jobs/index.ts'
import { surveyProduced } from '../../records/index.ts'

serveJobs(surveyProduced)

/** The {@link JobPool} on worker threads. A thread's entry imports only this much of `io`. */
export { serveJobs } from './job-thread.ts'

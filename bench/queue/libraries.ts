/**
 * The three queues behind one interface. Each is set up as its manual advises for speed, as long as
 * it runs no more handlers at once than it is asked to.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as built from '#libraries/queue/package'

export interface Mail {
  readonly to: string
  readonly text: string
  /** By the clock that all processes of the machine share. */
  readonly addedMs: number
}

export interface Place {
  readonly port: number
  /** The built checkout, or where the library is installed. */
  readonly folder: string
  readonly queue: string
  /** The load needs jobs to start at once, even if that slows their adding. */
  readonly isUrgent: boolean
}

export interface OpenQueue {
  /** Resolves when the job is on the disk. A second call with the same `id`, a UUID, would add none. */
  add(mail: Mail, id?: string): Promise<unknown>
  /** The fastest way to add many. */
  addAll(mails: readonly Mail[]): Promise<unknown>
  work(handler: (mail: Mail) => Promise<void>, concurrency: number): Promise<void>
  /** Starts a worker on each of these other queues. They end with the process. */
  workOnOthers(names: readonly string[]): Promise<void>
  /** Lets the server clean up after earlier turns, so that they do not slow the next. */
  tidy?(): Promise<void>
  /** How many jobs the server has that are not done. */
  unfinished(): Promise<number>
  /** Resolves when the completions of the running jobs are stored. */
  close(): Promise<void>
}

async function highwater({ port, folder, queue: name }: Place): Promise<OpenQueue> {
  const { openQueue } = load(folder, './dist/queue.js') as typeof built
  const options = { brokers: [`127.0.0.1:${port}`], onError: fail }
  const queue = await openQueue<Mail>(name, options)
  return {
    add: (mail, id) => queue.add(mail, id === undefined ? undefined : { id }),
    addAll: (mails) => Promise.all(mails.map((mail) => queue.add(mail))),
    work: async (handler, concurrency) =>
      queue.work(({ value }) => handler(value), { concurrency }),
    async workOnOthers(names) {
      for (const other of names) (await openQueue(other, options)).work(nothing)
    },
    // A worker's memory is measured, so it must not load these sources.
    unfinished: async () => (await import('./share-lag.ts')).shareLag(port, name),
    close: () => queue.close(),
  }
}

const BULL_WORKERS = 4

interface BullPart {
  on(event: 'error', listener: (error: Error) => void): void
  close(): Promise<void>
}

interface BullMq {
  Queue: new (
    name: string,
    options: object,
  ) => BullPart & {
    add(name: string, data: Mail, options?: object): Promise<unknown>
    addBulk(jobs: Array<{ name: string; data: Mail }>): Promise<unknown>
    getJobCountByTypes(...types: string[]): Promise<number>
  }
  Worker: new (name: string, run: (job: { data: Mail }) => unknown, options: object) => BullPart
}

async function bullMq({ port, folder, queue: name }: Place): Promise<OpenQueue> {
  const { Queue, Worker } = load(folder, 'bullmq') as BullMq
  const connection = { host: '127.0.0.1', port }
  const queue = new Queue(name, { connection })
  queue.on('error', fail)
  const workers: BullPart[] = []
  return {
    add: (data, id) => queue.add('mail', data, id === undefined ? undefined : { jobId: id }),
    addAll: (mails) => queue.addBulk(mails.map((data) => ({ name: 'mail', data }))),
    async work(handler, concurrency) {
      // A few workers, each with its own connection, are faster than a single one.
      const count = concurrency % BULL_WORKERS === 0 ? BULL_WORKERS : 1
      const options = { concurrency: concurrency / count, removeOnComplete: { count: 0 } }
      while (workers.length < count) {
        const worker = new Worker(name, ({ data }) => handler(data), { ...options, connection })
        worker.on('error', fail)
        workers.push(worker)
      }
    },
    async workOnOthers(names) {
      for (const other of names) new Worker(other, nothing, { connection }).on('error', fail)
    },
    unfinished: () => queue.getJobCountByTypes('waiting', 'active', 'delayed', 'failed'),
    async close() {
      await Promise.all(workers.map((worker) => worker.close()))
      await queue.close()
    },
  }
}

interface Boss {
  on(event: 'error', listener: (error: Error) => void): void
  start(): Promise<unknown>
  stop(): Promise<void>
  createQueue(name: string, options: object): Promise<void>
  send(name: string, data: Mail, options?: object): Promise<unknown>
  insert(name: string, jobs: Array<{ data: Mail }>): Promise<unknown>
  work(
    name: string,
    options: object,
    run: (jobs: Array<{ data: Mail }>) => unknown,
  ): Promise<string>
  offWork(name: string): Promise<void>
  notifyWorker(id: string): void
  deleteStoredJobs(name: string): Promise<unknown>
  getDb(): { executeSql(text: string, values?: string[]): Promise<{ rows: object[] }> }
}

async function pgBoss({ port, folder, queue: name, isUrgent }: Place): Promise<OpenQueue> {
  const { PgBoss } = load(folder, 'pg-boss') as { PgBoss: new (options: object) => Boss }
  // Transactions that notify commit one after another, so only the load that gains from it does.
  const boss = new PgBoss({
    host: '127.0.0.1',
    port,
    user: 'postgres',
    useListenNotify: isUrgent,
  })
  boss.on('error', fail)
  await boss.start()
  await boss.createQueue(name, { notify: isUrgent })
  return {
    add: (data, id) => boss.send(name, data, id === undefined ? undefined : { id }),
    addAll: (mails) =>
      boss.insert(
        name,
        mails.map((data) => ({ data })),
      ),
    async work(handler, concurrency) {
      const options = { batchSize: concurrency, pollingIntervalSeconds: 0.5 }
      const id: string = await boss.work(name, options, async (jobs) => {
        await Promise.all(jobs.map(({ data }) => handler(data)))
        // It then fetches again without a pause. `burstWhenBatchFull` ignores batches of one.
        boss.notifyWorker(id)
      })
    },
    async workOnOthers(names) {
      for (const other of names) {
        await boss.createQueue(other, { notify: isUrgent })
        await boss.work(other, {}, nothing)
      }
    },
    async tidy() {
      await boss.deleteStoredJobs(name)
      await boss.getDb().executeSql('VACUUM ANALYZE pgboss.job')
    },
    async unfinished() {
      const text = `SELECT count(*)::int FROM pgboss.job WHERE name = $1 AND state <> 'completed'`
      const { rows } = await boss.getDb().executeSql(text, [name])
      return (rows[0] as { count: number }).count
    },
    async close() {
      await boss.offWork(name)
      await boss.stop()
    },
  }
}

export const LIBRARIES = { highwater, bullMq, pgBoss }

async function nothing(): Promise<void> {}

function load(folder: string, id: string): unknown {
  return createRequire(join(folder, 'package.json'))(id)
}

/** Ends the process, and so the case: a run with errors gives no figures. */
function fail(error: Error): never {
  console.error(error)
  process.exit(1)
}

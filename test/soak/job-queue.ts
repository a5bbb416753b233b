/**
 * `highwater/queue` on three nodes in flush mode that back up, with three worker processes whose
 * clocks differ. While jobs are added, scheduled, cancelled and run, workers and leaders get `kill -9`,
 * the topics cannot be written, and all nodes lose their power. `job-queue-shadow.ts` judges the jobs.
 *
 *     node test/soak/job-queue.ts [--jobs 100000] [--rounds 1] [--seed N]
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'

import { present, slices } from '#foundation/base'
import { findLeaders } from '#client'
import { openQueue } from '#libraries/queue/package'
import type { DeadLetter, Queue, QueueError } from '#libraries/queue/package'
import { TestClient } from '../harness/client.ts'
import { describeError, eventually } from '../harness/eventually.ts'
import { Child, temporaryFolder } from '../harness/processes.ts'
import { randomNumbers } from '../harness/random.ts'
import { countOf, numberFlag } from './flags.ts'
import { optionsFor, SCHEDULE, Shadow } from './job-queue-shadow.ts'
import type { SoakJob } from './job-queue-shadow.ts'
import { needPoweredDisks } from './needs.ts'
import { PoweredCluster } from './powered-cluster.ts'
import type { Note } from './rounds.ts'

export interface JobQueueOptions {
  readonly jobs: number
  /** Each round has all of {@link FAULTS}. */
  readonly rounds: number
  readonly seed: number
}

const FAULTS = [
  'worker',
  'leader',
  'worker',
  'power',
  'worker',
  'replicas',
  'leader',
  'worker',
] as const
type Fault = (typeof FAULTS)[number]
const FAULT_TEXTS: Record<Fault, string> = {
  worker: 'kill -9 of a worker',
  leader: 'kill -9 of a leader',
  power: 'power cut of all nodes',
  replicas: 'too few replicas while a worker restarts',
}

const QUEUE = 'mails'
const WORKER = join(import.meta.dirname, 'job-queue-worker.ts')
/** How far the clock of each worker is off. */
const CLOCKS_OFF_MS = [-600_000, 0, 600_000]
/** More than the deliveries that a broker gives a record. */
const RESTARTS = 12
const JOBS_AT_ONCE = 100
const REMINDER_MS = 86_400_000
/** So many reminders wait during all faults. */
const STANDING_JOBS = 1_500
const CUSTOM_ID_CHANCE = 0.2
const BACKUP_INTERVAL_MS = 5_000
const PATIENCE_MS = 180_000
const SETTINGS = {
  'log.flush.before.ack': 'true',
  'backup.interval.ms': String(BACKUP_INTERVAL_MS),
  'offsets.topic.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
  // By default, the groups wait 45 s for each worker that is killed.
  'group.consumer.min.session.timeout.ms': '6000',
  'group.consumer.session.timeout.ms': '6000',
  'group.share.min.session.timeout.ms': '6000',
  'group.share.session.timeout.ms': '6000',
  'group.consumer.min.heartbeat.interval.ms': '1000',
  'group.consumer.heartbeat.interval.ms': '1000',
  'group.share.min.heartbeat.interval.ms': '1000',
  'group.share.heartbeat.interval.ms': '1000',
}

export async function jobQueue({ jobs, rounds, seed }: JobQueueOptions, note: Note): Promise<void> {
  await needPoweredDisks()
  const random = randomNumbers(seed)
  const backup = { 'backup.url': pathToFileURL(temporaryFolder('backup')).href }
  const power = await PoweredCluster.start(random, { settings: { ...SETTINGS, ...backup } })
  let soak: QueueSoak | null = null
  try {
    const open = (offMs: number) => openQueue(QUEUE, optionsFor(power.cluster.bootstrap, offMs))
    const [queue, rival] = [await open(0), await open(-300_000)]
    // The first due time goes by the clock of the first caller.
    await queue.schedule(...SCHEDULE, { number: -1, kind: 'quick', dueMs: 0 })
    soak = new QueueSoak(power, queue, rival, random)
    await soak.addStandingJobs()
    const faults = Array.from({ length: rounds }, () => FAULTS).flat()
    for (const [index, fault] of faults.entries()) {
      note(await soak.addDuring(fault, Math.round((jobs * (index + 1)) / faults.length)))
    }
    note(await soak.pause())
    note(await soak.judge())
    note(await soak.retryLetters())
    note(await soak.stop())
  } catch (error) {
    const words = [describeError(error), soak?.lastWords(), power.cluster.lastWords()]
    throw new Error(`seed ${seed}: ${words.join('\n')}`, { cause: error })
  } finally {
    await soak?.close()
    await power.close()
  }
}

class QueueSoak {
  readonly #power: PoweredCluster
  readonly #queue: Queue<SoakJob>
  /** Stands for another program, which adds the same ids and retries the same letters. */
  readonly #rival: Queue<SoakJob>
  readonly #random: () => number
  readonly #client: TestClient
  readonly #folder = temporaryFolder('jobs')
  readonly #shadow = new Shadow(this.#folder)
  readonly #workers: Child[]
  /** What the nodes have logged about the backup. */
  readonly #backupEvents = new Set<string>()
  #addedCount = 0
  #valueCount = 0
  #checkedCounts = 0
  /** The last quick job without a custom id, unless it was given to `cancel`. */
  #lastQuickId: string | null = null
  /** The custom job ids around the present fault, which are added once more after it. */
  #lastCustomIds: string[] = []
  /** Their jobs may be stored, and are cancelled at the end. */
  readonly #failedReminders: string[] = []

  constructor(
    power: PoweredCluster,
    queue: Queue<SoakJob>,
    rival: Queue<SoakJob>,
    random: () => number,
  ) {
    this.#power = power
    this.#queue = queue
    this.#rival = rival
    this.#random = random
    this.#client = new TestClient(power.cluster.bootstrap)
    this.#workers = CLOCKS_OFF_MS.map((_, index) => this.#startWorker(index))
  }

  async addStandingJobs(): Promise<void> {
    const value = { number: -2, kind: 'quick', dueMs: Date.now() + REMINDER_MS } as const
    const add = (_: unknown, at: number) =>
      this.#queue.add(value, { id: `standing-${at}`, delayMs: REMINDER_MS })
    await Promise.all(Array.from({ length: STANDING_JOBS }, add))
  }

  /** Adds jobs until there are `total`, with the fault in their midst. Returns what to say. */
  async addDuring(fault: Fault, total: number): Promise<string> {
    const shadow = this.#shadow
    for (const worker of this.#workers) await worker.waitForOutput(/^working$/m, PATIENCE_MS)
    await this.#addUpTo((2 * this.#addedCount + total) / 3)
    let adding = Promise.resolve()
    let state = ''
    await this.#strike(fault, async () => {
      const { position } = shadow
      adding = this.#addUpTo(total)
      // It is awaited after the fault.
      adding.catch(() => {})
      await eventually('a job to run', () => shadow.position > position || undefined, PATIENCE_MS)
      state = `${this.#addedCount} added, ${shadow.confirmed.size} confirmed`
    })
    await adding
    await Promise.all(this.#lastCustomIds.splice(0).map((id) => this.#add(this.#rival, id)))
    return `${FAULT_TEXTS[fault]} at ${state}`
  }

  async pause(): Promise<string> {
    await this.#queue.pause()
    const ids = await Promise.all(
      Array.from({ length: JOBS_AT_ONCE }, () => this.#add(this.#queue)),
    )
    await sleep(2_000)
    const run = this.#shadow.runsFrom(0).find(({ id }) => ids.includes(id))
    if (run) throw new Error(`${run.id} has run during a pause`)
    await this.#rival.resume()
    return `none of ${ids.length} jobs has run during a pause`
  }

  /** Waits until each confirmed job has ended. Returns the counts. */
  async judge(): Promise<string> {
    for (const worker of this.#workers) await worker.waitForOutput(/^working$/m, PATIENCE_MS)
    await this.#queue.removeSchedule(SCHEDULE[0])
    const letters = await this.#whenEmpty()
    const ids = [...this.#shadow.confirmed].filter((id) => id.startsWith('order-'))
    for (const some of slices(ids, 2_000)) {
      this.#shadow.checkStates(
        some,
        await Promise.all(some.map((id) => this.#rival.get(id))),
        letters,
      )
    }
    return `${this.#addedCount} added; ${this.#shadow.judge(letters)}; get is right about ${ids.length} ids, and counts ${this.#checkedCounts} times`
  }

  /** Fixes the cause of the dead letters, and retries them from two programs at once. */
  async retryLetters(): Promise<string> {
    const { dead } = await this.#queue.counts()
    const { position } = this.#shadow
    writeFileSync(join(this.#folder, 'fixed'), '')
    await Promise.all([this.#queue.retryDeadLetters(), this.#rival.retryDeadLetters()])
    await this.#whenEmpty()
    const { length } = this.#shadow.runsFrom(position)
    const result = `two retries at once have run ${dead} dead letters ${length} times`
    if (length !== dead) throw new Error(result)
    return result
  }

  /** Closes the workers, and judges the backup. */
  async stop(): Promise<string> {
    for (const worker of this.#workers) {
      const { code } = await worker.stop(PATIENCE_MS)
      if (code !== 0) throw new Error(`a worker has not closed in order: ${worker.lastWords()}`)
    }
    // Workers delete records as they close, and the backup's next point shows that.
    await sleep(2 * BACKUP_INTERVAL_MS)
    this.#noteBackupEvents()
    const events = [...this.#backupEvents]
    const alarm = events.find((it) => /backup\.(gap|forked|damaged|crashed)/.test(it))
    if (alarm !== undefined) throw new Error(`the backup has raised a false alarm: ${alarm}`)
    if (events.some((it) => it.includes('backup.working'))) return 'the backup has raised no alarm'
    throw new Error('the backup has never worked')
  }

  lastWords(): string {
    return this.#workers.map((worker) => `worker: ${worker.lastWords()}`).join('\n')
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.stop(0)))
    await Promise.all([this.#queue.close(), this.#rival.close(), this.#client.end()])
  }

  /** Returns the dead letters. */
  #whenEmpty(): Promise<Array<DeadLetter<SoakJob>>> {
    const look = async (): Promise<Array<DeadLetter<SoakJob>>> => {
      for (const id of this.#failedReminders) await this.#queue.cancel(id)
      const { waiting, delayed, dead } = await this.#queue.counts()
      if (waiting > 0 || delayed !== STANDING_JOBS)
        throw new Error(`${waiting} jobs wait, and ${delayed} are delayed`)
      const letters: Array<DeadLetter<SoakJob>> = []
      for await (const letter of this.#queue.deadLetters()) letters.push(letter)
      if (dead !== letters.length)
        throw new Error(`${letters.length} dead letters count as ${dead}`)
      this.#shadow.checkAllEnded(letters)
      return letters
    }
    return eventually('the end of all jobs', look, PATIENCE_MS)
  }

  /** Cancels jobs and changes the schedule's value meanwhile. */
  async #addUpTo(total: number): Promise<void> {
    const add = async (): Promise<void> => {
      while (this.#addedCount < total) {
        const length = Math.min(JOBS_AT_ONCE, Math.ceil(total - this.#addedCount))
        await Promise.all(Array.from({ length }, () => this.#addOne(this.#addedCount++)))
      }
    }
    const operate = async (): Promise<void> => {
      while (this.#addedCount < total)
        await Promise.all([this.#operate(), this.#remind(), this.#count(), sleep(200)])
    }
    await Promise.all([add(), operate()])
  }

  async #addOne(index: number): Promise<void> {
    if (this.#random() >= CUSTOM_ID_CHANCE) {
      await this.#add(this.#queue)
      return
    }
    const id = `order-${index}`
    this.#lastCustomIds.push(id)
    await Promise.all([this.#add(this.#queue, id), this.#add(this.#rival, id)])
  }

  /** Returns the job's id, or null if the cluster was not available. */
  async #add(queue: Queue<SoakJob>, ownId?: string): Promise<string | null> {
    const chance = this.#random()
    const kind =
      chance < 0.002 ? 'final' : chance < 0.02 ? 'flaky' : chance < 0.05 ? 'slow' : 'quick'
    const delayMs = this.#random() < 0.05 ? Math.ceil(3_000 * this.#random()) : 0
    const value = { number: this.#valueCount++, kind, dueMs: Date.now() + delayMs } as const
    const id = await queue.add(value, { delayMs, id: ownId }).catch(nullIfUnavailable)
    if (id === null) return null
    this.#shadow.confirmed.add(id)
    if (kind === 'quick' && ownId === undefined && (delayMs > 0 || chance > 0.95))
      this.#lastQuickId = id
    return id
  }

  /** Adds a job that is due after the soak, and cancels it. So each answer is known. */
  async #remind(): Promise<void> {
    const value = {
      number: this.#valueCount++,
      kind: 'quick',
      dueMs: Date.now() + REMINDER_MS,
    } as const
    const id = `reminder-${value.number}`
    const add = () => this.#queue.add(value, { id, delayMs: REMINDER_MS })
    if ((await add().catch(nullIfUnavailable)) === null) return void this.#failedReminders.push(id)
    const expectState = async (expected: string): Promise<void> => {
      const { status } = await eventually(
        'get',
        async () => ({ status: await this.#queue.get(id) }),
        PATIENCE_MS,
      )
      if (status?.state !== expected)
        throw new Error(`${id} is ${expected}, and get says ${status?.state}`)
    }
    await expectState('delayed')
    const answer = await this.#rival.cancel(id).catch(nullIfUnavailable)
    if (answer === false) throw new Error(`${id} is delayed, and cancel says false`)
    if (answer === null)
      await eventually('cancel', () => this.#rival.cancel(id).then(() => true), PATIENCE_MS)
    await expectState('cancelled')
  }

  /** Jobs move meanwhile, so there are only bounds. A duplicate may be subtracted before it is counted. */
  async #count(): Promise<void> {
    const counts = await this.#rival.counts().catch(nullIfUnavailable)
    if (counts === null) return
    const { waiting, delayed, dead } = counts
    const delayedMin = Math.max(0, STANDING_JOBS - 2 * this.#lastCustomIds.length - JOBS_AT_ONCE)
    const recordsMax = STANDING_JOBS + 2 * this.#valueCount + JOBS_AT_ONCE
    if (waiting < 0 || delayed < delayedMin || waiting + delayed + dead > recordsMax)
      throw new Error(`counts says ${JSON.stringify(counts)} after ${this.#valueCount} jobs`)
    this.#checkedCounts += 1
  }

  async #operate(): Promise<void> {
    const id = this.#lastQuickId
    this.#lastQuickId = null
    if (id !== null)
      this.#shadow.noteCancel(id, await this.#rival.cancel(id).catch(nullIfUnavailable))
    const value = { number: this.#valueCount++, kind: 'quick', dueMs: 0 } as const
    await this.#queue.schedule(...SCHEDULE, value).catch(nullIfUnavailable)
    for (const { name, lastDueMs } of (await this.#queue.schedules().catch(nullIfUnavailable)) ??
      []) {
      if (lastDueMs !== null)
        this.#shadow.confirmed.add(`${name}@${new Date(lastDueMs).toISOString()}`)
    }
  }

  /** Resolves when the victims run again. */
  async #strike(fault: Fault, rightBefore: () => Promise<void>): Promise<void> {
    const { cluster } = this.#power
    if (fault === 'power') {
      await this.#power.cut(rightBefore)
      this.#noteBackupEvents()
      return cluster.start()
    }
    if (fault === 'worker') {
      await rightBefore()
      return this.#replaceWorker(Math.floor(this.#random() * this.#workers.length))
    }
    const node = cluster.node(await eventually('a leader', () => this.#someLeader()))
    if (fault === 'replicas') await this.#setInSyncMin(3)
    await rightBefore()
    await node.kill()
    this.#noteBackupEvents()
    if (fault === 'replicas') await this.#restartAlone()
    node.launch()
    await node.ready()
    if (fault === 'replicas') await this.#setInSyncMin(2)
  }

  /** Kills all workers, and one of them again and again, so that it gets every delivery. */
  async #restartAlone(): Promise<void> {
    const others = this.#workers.splice(1)
    await Promise.all(others.map((worker) => worker.stop(0)))
    for (let count = 0; count < RESTARTS; count++) {
      await this.#replaceWorker(0)
      await this.#workers[0]?.waitForOutput(/^working$/m, PATIENCE_MS)
      await sleep(500)
    }
    this.#workers.push(...others.map((_, index) => this.#startWorker(1 + index)))
  }

  async #replaceWorker(index: number): Promise<void> {
    const worker = present(this.#workers[index], 'There are so many workers')
    if (!worker.running) throw new Error('a worker has ended by itself')
    worker.kill('SIGKILL')
    await worker.ended
    this.#workers[index] = this.#startWorker(index)
  }

  async #setInSyncMin(count: number): Promise<void> {
    for (const topic of [QUEUE, `${QUEUE}.delayed`, `dlq.${QUEUE}`]) {
      const alter = () => this.#client.alterTopic(topic, 'min.insync.replicas', String(count))
      await eventually(`a setting of ${topic}`, () => alter().then(() => true))
    }
  }

  /** Call it before a node is launched again, which forgets its output. */
  #noteBackupEvents(): void {
    for (const event of this.#power.cluster.eventsBetween(0, Infinity)) {
      if (event.includes(' backup.')) this.#backupEvents.add(event)
    }
  }

  async #someLeader(): Promise<number | undefined> {
    const leaders = [...(await findLeaders(this.#client, [QUEUE])).values()].filter((id) => id > 0)
    return leaders[Math.floor(this.#random() * leaders.length)]
  }

  #startWorker(index: number): Child {
    const { bootstrap } = this.#power.cluster
    const offMs = String(CLOCKS_OFF_MS[index])
    return new Child(process.execPath, [WORKER, bootstrap, QUEUE, this.#folder, offMs])
  }
}

function nullIfUnavailable(error: QueueError): null {
  if (error.code === 'UNAVAILABLE') return null
  throw error
}

if (import.meta.main) {
  const seed = numberFlag(Date.now() % 1_000_000)
  const { values } = parseArgs({
    options: { jobs: numberFlag(100_000), rounds: numberFlag(1), seed },
  })
  console.log(`seed ${values.seed}`)
  const counts = { jobs: countOf(values, 'jobs'), rounds: countOf(values, 'rounds') }
  await jobQueue({ ...counts, seed: countOf(values, 'seed', 0) }, console.log)
}

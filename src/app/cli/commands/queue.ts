import type { Command } from 'commander'
import * as cancel from './queue/cancel.ts'
import * as create from './queue/create.ts'
import * as dead from './queue/dead.ts'
import * as deleteDead from './queue/delete-dead.ts'
import * as deleteQueue from './queue/delete.ts'
import * as erase from './queue/erase.ts'
import * as job from './queue/job.ts'
import * as jobs from './queue/jobs.ts'
import * as list from './queue/list.ts'
import * as pause from './queue/pause.ts'
import * as retry from './queue/retry.ts'
import * as runNow from './queue/run-now.ts'
import * as schedules from './queue/schedules.ts'

export function register(program: Command): void {
  const queue = program
    .command('queue')
    .description('Manage the job queues of highwater/queue: their jobs, dead letters and schedules')
  const modules = [
    list,
    create,
    jobs,
    job,
    runNow,
    cancel,
    pause,
    schedules,
    dead,
    retry,
    deleteDead,
    erase,
    deleteQueue,
  ]
  for (const module of modules) module.register(queue)
}

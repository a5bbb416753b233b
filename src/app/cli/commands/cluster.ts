import type { Command } from 'commander'
import * as events from './cluster/events.ts'
import * as exposure from './cluster/exposure.ts'
import * as flush from './cluster/flush.ts'
import * as grow from './cluster/grow.ts'
import * as health from './cluster/health.ts'
import * as id from './cluster/id.ts'
import * as info from './cluster/info.ts'

export function register(program: Command): void {
  const cluster = program
    .command('cluster')
    .description(
      'Show a cluster, its health and what happened in it; flush it; grow it; make a cluster id',
    )
  for (const module of [info, health, exposure, flush, events, grow, id]) module.register(cluster)
}

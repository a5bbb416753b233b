import type { Command } from 'commander'
import * as deleteGroups from './group/delete.ts'
import * as deleteOffsets from './group/delete-offsets.ts'
import * as describe from './group/describe.ts'
import * as exportOffsets from './group/export-offsets.ts'
import * as importOffsets from './group/import-offsets.ts'
import * as list from './group/list.ts'
import * as resetOffsets from './group/reset-offsets.ts'
import * as skip from './group/skip.ts'

export function register(program: Command): void {
  const group = program
    .command('group')
    .description('List and describe consumer groups and queues, show their lag, move their offsets')
  const movers = [resetOffsets, skip, exportOffsets, importOffsets]
  for (const module of [list, describe, ...movers, deleteOffsets, deleteGroups]) {
    module.register(group)
  }
}

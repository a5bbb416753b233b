import type { Command } from 'commander'
import * as exportRows from './store/export.ts'
import * as get from './store/get.ts'
import * as list from './store/list.ts'
import * as repair from './store/repair.ts'

export function register(program: Command): void {
  const store = program
    .command('store')
    .description(
      'Read the rows of a store, in a directory or on a cluster, discard a message, or move an inbox',
    )
  for (const module of [list, get, exportRows, repair]) module.register(store)
}

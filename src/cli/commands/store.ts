import type { Command } from 'commander'
import * as exportRows from './store/export.ts'
import * as get from './store/get.ts'
import * as list from './store/list.ts'

export function register(program: Command): void {
  const store = program
    .command('store')
    .description(
      'Read the rows of a store, in a directory or on a cluster. Its program may be running',
    )
  for (const module of [list, get, exportRows]) module.register(store)
}

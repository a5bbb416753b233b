import type { Command } from 'commander'
import * as abort from './txn/abort.ts'
import * as describe from './txn/describe.ts'
import * as hanging from './txn/hanging.ts'
import * as list from './txn/list.ts'

export function register(program: Command): void {
  const txn = program
    .command('txn')
    .description('List, describe and abort transactions, and find those that hang')
  for (const module of [list, describe, hanging, abort]) module.register(txn)
}

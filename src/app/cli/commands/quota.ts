import type { Command } from 'commander'
import * as change from './quota/change.ts'
import * as list from './quota/list.ts'

export function register(program: Command): void {
  const quota = program
    .command('quota')
    .description('Show and change the quotas of users, client ids and addresses')
  for (const module of [list, change]) module.register(quota)
}

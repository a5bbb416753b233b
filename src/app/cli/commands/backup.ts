import type { Command } from 'commander'
import * as list from './backup/list.ts'
import * as restore from './backup/restore.ts'
import * as status from './backup/status.ts'
import * as verify from './backup/verify.ts'

export function register(program: Command): void {
  const backup = program
    .command('backup')
    .description('Watch and check the continuous backup; restore a cluster or a topic from it')
  for (const module of [status, list, verify, restore]) module.register(backup)
}

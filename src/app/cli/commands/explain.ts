import type { Command } from 'commander'
import * as durability from './explain/durability.ts'

export function register(program: Command): void {
  const explain = program
    .command('explain')
    .description('Say what configuration comes down to, and which values make it so')
  durability.register(explain)
}

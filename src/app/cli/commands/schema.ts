import type { Command } from 'commander'
import * as check from './schema/check.ts'
import * as config from './schema/config.ts'
import * as copy from './schema/copy.ts'
import * as deletion from './schema/delete.ts'
import * as get from './schema/get.ts'
import * as list from './schema/list.ts'
import * as registration from './schema/register.ts'

export function register(program: Command): void {
  const schema = program
    .command('schema')
    .description(
      "List, register, check, delete and copy schemas, in any registry with Confluent's API",
    )
  for (const module of [list, get, registration, check, config, deletion, copy])
    module.register(schema)
}

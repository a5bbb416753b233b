import type { Command } from 'commander'
import * as cordon from './broker/cordon.ts'
import * as decommission from './broker/decommission.ts'
import * as describe from './broker/describe.ts'
import * as list from './broker/list.ts'
import * as unregister from './broker/unregister.ts'

export function register(program: Command): void {
  const broker = program
    .command('broker')
    .description('Show brokers, their racks and log directories; cordon them, or take them away')
  for (const module of [list, describe, cordon, decommission, unregister]) module.register(broker)
}

/** Every command is in one of two lists, so the author of a new one must choose. See `../confirm.ts`. */
import { Command } from 'commander'
import { expect, it } from 'vitest'
import { leavesOf, pathOf } from './commands.fixture.ts'
import { commands } from './index.ts'

/**
 * At least with some arguments, these delete records, offsets, replicas, members, permissions or
 * settings.
 */
const DESTRUCTIVE = {
  topic: 'alter delete elect-leaders erase trim',
  group: 'delete delete-offsets import-offsets reset-offsets skip',
  queue: 'cancel delete delete-dead erase remove-schedule',
  schema: 'copy delete',
  txn: 'abort',
  config: 'delete set',
  quota: 'delete',
  // A new password or ACL can lock somebody out.
  user: 'create delete update',
  acl: 'create delete',
  broker: 'decommission unregister',
  quorum: 'remove-voter unregister',
  reassign: 'cancel start',
  feature: 'downgrade',
  log: 'delete remove-reader strays trim',
  store: 'discard seek',
  context: 'delete',
}

/**
 * These read, add, or replace one value with another that the user gives. `format`, `secure` and
 * `backup restore` never overwrite. `kafka-script` behaves as Kafka's scripts do.
 */
const HARMLESS = {
  '': 'consume doctor dump format kafka-script produce secure start test-cluster',
  topic: 'add-partitions create describe list',
  group: 'describe export-offsets list',
  queue: 'create dead job jobs list pause resume retry run-now run-schedule schedule schedules',
  schema: 'check config get list register',
  txn: 'describe hanging list',
  config: 'describe',
  quota: 'list set',
  user: 'list',
  acl: 'list',
  cluster: 'events exposure flush grow health id info',
  broker: 'cordon describe list uncordon',
  quorum: 'add-voter describe',
  reassign: 'plan status throttle',
  feature: 'list upgrade',
  backup: 'list restore status verify',
  explain: 'durability',
  log: 'describe list move verify',
  store: 'export get list',
  context: 'list set use',
}

function pathsIn(list: Readonly<Record<string, string>>): string[] {
  return Object.entries(list)
    .flatMap(([parent, names]) => names.split(' ').map((name) => `${parent} ${name}`.trim()))
    .map((path) => `highwater ${path}`)
    .sort()
}

it('the destructive commands have --dry-run and --yes, and all others are known to be harmless', async () => {
  const program = new Command('highwater').enablePositionalOptions()
  for (const command of commands) (await command.load()).register(program)
  const asks = (command: Command): boolean =>
    ['--dry-run', '--yes'].every((flag) => command.options.some(({ long }) => long === flag))
  const leaves = leavesOf(program)
  expect(leaves.filter(asks).map(pathOf).sort()).toEqual(pathsIn(DESTRUCTIVE))
  expect(
    leaves
      .filter((leaf) => !asks(leaf))
      .map(pathOf)
      .sort(),
  ).toEqual(pathsIn(HARMLESS))
})

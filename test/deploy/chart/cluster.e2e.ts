/**
 * The life of one release of the chart. The steps are in changes.ts and faults.ts.
 *
 * @module-tag long
 */
import { afterAll, test } from 'vitest'

import { Stage } from './stage.ts'

const stage = new Stage()
afterAll(() => stage.stop())

test('chart: installs, and its pods wait for names that do not resolve yet', async () => {
  await stage.play('install')
})

test('chart: an upgrade under load with a backlog refuses no write, and keeps the cluster id', async ({
  annotate,
}) => {
  await annotate(await stage.play('install', 'rollUnderLoad'))
})

test('chart: the same upgrade with /health/ready as its probe refuses writes', async ({
  annotate,
}) => {
  await annotate(await stage.play('install', 'rollWithWrongProbe'))
})

test('chart: an upgrade cannot change the voters or the cluster id', async () => {
  await stage.play('install', 'refusesFixedValues')
})

test('chart: nodes find a peer whose name moves to another address', async () => {
  await stage.play('install', 'moveBehindStaleName')
})

test('chart: a voter that has lost its volume waits until it is replaced', async () => {
  await stage.play('install', 'replaceLostVolume')
})

test('chart: scales up by a broker, and restarts no voter', async () => {
  await stage.play('install', 'scaleUp')
})

test('chart: starts after a full stop, with a partition that has no leader', async () => {
  await stage.play('install', 'scaleUp', 'killAllAndStart')
})

test('chart: scales down after a decommission', async () => {
  await stage.play('install', 'scaleUp', 'scaleDown')
})

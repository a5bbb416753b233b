/**
 * The entry points of `highwater/testing`. They load the server only when the first cluster starts,
 * so that a test file that starts no cluster does not pay for loading it.
 */
import { resolve } from 'node:path'
import type { ClusterOptions, TestCluster } from './api/cluster.ts'
import type { Simulation, SimulationOptions, SimulationResult } from './api/simulation.ts'
// oxlint-disable-next-line import/no-unassigned-import -- It must save the timers before a test fakes them.
import './real-time.ts'

/**
 * Starts a cluster in this process: by default three brokers on free ports, with their files in
 * memory. The process stays alive until the cluster is closed.
 *
 * @throws TestClusterError
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  options = withAbsoluteDir(options)
  const { openCluster } = await import('./open-cluster.ts')
  return await openCluster(options, existingBootstrap())
}

/**
 * Runs a cluster and `program` in virtual time, and then closes the cluster. The run repeats
 * exactly from its seed if the program takes its clock, randomness and sockets from its argument.
 *
 * @throws TestClusterError that names the seed; its `cause` is what the program threw
 */
export async function simulate<T>(
  options: SimulationOptions,
  program: (simulation: Simulation) => T | Promise<T>,
): Promise<SimulationResult<T>> {
  options = withAbsoluteDir(options)
  const { runSimulation } = await import('./simulate.ts')
  return await runSimulation(options, program)
}

/** The working directory may change while the server loads. The options are checked later. */
function withAbsoluteDir<Options>(options: Options): Options {
  const { dir } = Object(options) as { dir?: unknown }
  return typeof dir === 'string' && dir !== '' ? { ...options, dir: resolve(dir) } : options
}

/**
 * Marks tests that an existing Kafka cannot run: `needsFaults(test)('name', body)`. Returns
 * `test.skip` if HIGHWATER_TEST_BOOTSTRAP is set, and otherwise `test`. Also takes `describe`.
 */
export function needsFaults<Test extends { readonly skip: unknown }>(test: Test): Test['skip'] {
  return existingBootstrap() === false ? test : test.skip
}

function existingBootstrap(): string | false {
  return process.env['HIGHWATER_TEST_BOOTSTRAP'] || false
}

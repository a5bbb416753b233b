/** The checks of the chart, in order. `index.ts` starts this program, and reads its results as lines of JSON. */
import { Suite } from '../../harness/suite.ts'
import type { CheckResult } from '../../harness/suite.ts'
import {
  installBeforeNamesResolve,
  installSingleNode,
  installWithTls,
  rollUnderLoad,
  rollWithWrongProbe,
  scaleDown,
  scaleUp,
} from './changes.ts'
import { Runtime } from './container.ts'
import { ControlPlane } from './control-plane.ts'
import { killAllAndStart, moveBehindStaleName, replaceLostVolume } from './faults.ts'
import type { Setup } from './index.ts'
import { Kubelet } from './kubelet.ts'
import { Release } from './release.ts'
import { restoreAfterLoss } from './restore.ts'
import {
  refusesFixedValues,
  refusesWrongValues,
  rendersMonitoring,
  rendersRestore,
} from './values.ts'

class RelayedSuite extends Suite {
  override record(result: CheckResult): void {
    console.log(JSON.stringify(result))
  }
}

interface Step {
  readonly name: string
  readonly run: (release: Release) => Promise<void>
  /** Later steps build on it, so it runs whatever `--only` says. */
  readonly isBase?: boolean
  readonly isLong?: boolean
}

const setup = JSON.parse(process.argv[2] ?? '') as Setup
const suite = new RelayedSuite()
const noteAnswers = (answers: ReadonlyMap<string, number>): void =>
  suite.note(Array.from(answers, ([name, count]) => `${name}: ${count}`).join(', '))

const STEPS: readonly Step[] = [
  {
    name: 'installs, and its pods wait for names that do not resolve yet',
    run: installBeforeNamesResolve,
    isBase: true,
  },
  {
    name: 'an upgrade under load with a backlog refuses no write, and keeps the cluster id',
    run: (release) => rollUnderLoad(release).then(noteAnswers),
  },
  {
    name: 'the same upgrade with /health/ready as its probe refuses writes',
    run: (release) => rollWithWrongProbe(release).then(noteAnswers),
    isLong: true,
  },
  { name: 'an upgrade cannot change the voters or the cluster id', run: refusesFixedValues },
  { name: 'nodes find a peer whose name moves to another address', run: moveBehindStaleName },
  { name: 'a voter that has lost its volume waits until it is replaced', run: replaceLostVolume },
  { name: 'scales up by a broker, and restarts no voter', run: scaleUp, isBase: true },
  { name: 'starts after a full stop, with a partition that has no leader', run: killAllAndStart },
  { name: 'scales down after a decommission', run: scaleDown },
  { name: 'runs as a single node', run: installSingleNode, isLong: true },
  {
    name: 'restores all nodes after the loss of their volumes',
    run: restoreAfterLoss,
    isLong: true,
  },
  { name: 'runs with TLS, an authorizer and another listener', run: installWithTls, isLong: true },
]

const { programs, places, hostsFile, only = '', isLong } = setup
const isWanted = (name: string): boolean => `chart: ${name}`.includes(only)
const plane = new ControlPlane(programs)
for (const [name, check] of [
  ['refuses wrong values, and says why', refusesWrongValues],
  ['renders a PodMonitor and scrape annotations', rendersMonitoring],
  ['renders a Job for each volume, and no node, during a restore', rendersRestore],
] as const) {
  if (isWanted(name)) await suite.check(`chart: ${name}`, () => check(plane))
}

const steps = STEPS.filter((step) => isLong || step.isLong !== true)
const last = steps.findLastIndex(({ name }) => isWanted(name))
if (last >= 0) {
  const [runtime] = await Promise.all([Runtime.create(plane, hostsFile), plane.start()])
  const kubelet = new Kubelet(plane, runtime, places, hostsFile)
  void kubelet.run()
  const release = new Release({ plane, runtime, kubelet }, 'kafka')
  let isSound = true
  for (const { name, run, isBase = false } of steps.slice(0, last + 1)) {
    if (!isBase && !isWanted(name)) continue
    if (isSound) isSound = await suite.check(`chart: ${name}`, () => run(release))
    else suite.skip(`chart: ${name}`, 'an earlier check has left the cluster in an unknown state')
  }
}
// The harness kills the servers and pods at the exit.
process.exit(0)

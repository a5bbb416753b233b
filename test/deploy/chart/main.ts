/**
 * Runs a control plane and its pods, and plays each step whose name comes on stdin. A step that
 * fails ends the program. `stage.ts` starts it.
 */
import { createInterface } from 'node:readline'

import type { Place } from '../../harness/cluster.ts'
import {
  installBeforeNamesResolve,
  installSingleNode,
  installWithTls,
  refusesFixedValues,
  rollUnderLoad,
  rollWithWrongProbe,
  scaleDown,
  scaleUp,
} from './changes.ts'
import { Runtime } from './container.ts'
import { ControlPlane } from './control-plane.ts'
import { killAllAndStart, moveBehindStaleName, replaceLostVolume } from './faults.ts'
import { Kubelet } from './kubelet.ts'
import { Release } from './release.ts'
import { restoreAfterLoss } from './restore.ts'

/** The program's argument, as JSON. */
export interface Setup {
  /** The folder with helm, etcd and Kubernetes' servers. */
  readonly programs: string
  /** One network namespace for each pod that can run at a time. */
  readonly places: readonly Place[]
  readonly hostsFile: string
}

export type Step = keyof typeof steps

const { programs, places, hostsFile } = JSON.parse(process.argv[2] ?? '') as Setup
const plane = new ControlPlane(programs)
const [runtime] = await Promise.all([Runtime.create(plane, hostsFile), plane.start()])
const kubelet = new Kubelet(plane, runtime, places, hostsFile)
void kubelet.run()
const kubernetes = { plane, runtime, kubelet }
const release = new Release(kubernetes, 'kafka')

const steps = {
  install: () => installBeforeNamesResolve(release),
  rollUnderLoad: () => rollUnderLoad(release),
  rollWithWrongProbe: () => rollWithWrongProbe(release),
  refusesFixedValues: () => refusesFixedValues(release),
  moveBehindStaleName: () => moveBehindStaleName(release),
  replaceLostVolume: () => replaceLostVolume(release),
  scaleUp: () => scaleUp(release),
  killAllAndStart: () => killAllAndStart(release),
  scaleDown: () => scaleDown(release),
  installSingleNode: () => installSingleNode(kubernetes),
  restoreAfterLoss: () => restoreAfterLoss(kubernetes),
  installWithTls: () => installWithTls(kubernetes),
}

for await (const name of createInterface(process.stdin)) {
  const note: unknown = await steps[name as Step]()
  console.log(`${name}: ${typeof note === 'string' ? note : 'done'}`)
}
// The harness kills the servers and pods at the exit.
process.exit(0)

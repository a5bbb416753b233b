/**
 * The part `chart`. Its checks need to reach pods by their names, so they run as a program of their
 * own (`main.ts`): in the hub of a private network, with a private hosts file.
 */
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import type { Place } from '../../harness/cluster.ts'
import { installFromCondaForge, installFromDebian, installOrReport } from '../../harness/install.ts'
import { HostNetwork } from '../../harness/network.ts'
import { Child, temporaryFolder } from '../../harness/processes.ts'
import type { CheckResult, Suite } from '../../harness/suite.ts'

/** What `main.ts` gets as its argument. */
export interface Setup {
  /** The folder with helm, etcd and Kubernetes' servers. */
  readonly programs: string
  /** One network namespace for each pod that can run at a time. */
  readonly places: readonly Place[]
  readonly hostsFile: string
  readonly only: string | undefined
  readonly isLong: boolean
}

const KUBERNETES = ['kubernetes-helm=4', 'kubernetes-server=1.34', 'etcd']
const POD_COUNT = 4

export async function chart(suite: Suite, { isLong }: { isLong: boolean }): Promise<void> {
  const need = (install: Parameters<typeof installOrReport>[2]) =>
    installOrReport(suite, 'chart', install)
  if (!(await need(() => installFromDebian('ip', ['iproute2'])))) return
  if (!(await need(() => installFromDebian('bwrap', ['bubblewrap'])))) return
  const obstacle = await HostNetwork.obstacle()
  if (obstacle !== null) return suite.skip('chart', obstacle)
  const [helm] = (await need(() => installFromCondaForge('helm', KUBERNETES))) ?? []
  if (helm === undefined) return

  const hostsFile = join(temporaryFolder('hosts'), 'hosts')
  writeFileSync(hostsFile, '127.0.0.1 localhost\n')
  // The Jobs of a restore begin while the nodes stop.
  const hostCount = isLong ? 2 * POD_COUNT : POD_COUNT
  const network = await HostNetwork.create(hostCount)
  try {
    const places = Array.from({ length: hostCount }, (_, index) => network.placeOf(index + 1))
    const setup: Setup = { programs: dirname(helm), places, hostsFile, only: suite.only, isLong }
    const withHosts = [
      'unshare',
      '--mount',
      'sh',
      '-c',
      'mount --bind "$0" /etc/hosts && exec "$@"',
    ]
    const main = [process.execPath, join(import.meta.dirname, 'main.ts'), JSON.stringify(setup)]
    const [program = '', ...args] = [...network.clients, ...withHosts, hostsFile, ...main]
    await relay(new Child(program, args), suite)
  } finally {
    await network.close()
  }
}

/** Each line of the child's output is a result, or a note. */
async function relay(child: Child, suite: Suite): Promise<void> {
  let relayed = 0
  for (let ended; ended === undefined;) {
    ended = await Promise.race([child.ended, sleep(200)])
    for (const line of child.stdout.split('\n').slice(relayed, -1)) {
      relayed += 1
      if (line.startsWith('{')) suite.record(JSON.parse(line) as CheckResult)
      else suite.note(line.trim())
    }
  }
  if ((await child.ended).code !== 0) throw new Error(`run the checks: ${child.stderr}`)
}

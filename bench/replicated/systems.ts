/** Three members of each system on this machine. Both flush before they confirm a write. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { installFromCondaForge, installFromNpm, required } from '../../test/harness/install.ts'
import { Child, freePorts, projectRoot, temporaryFolder } from '../../test/harness/processes.ts'
import { startHighwaterCluster } from '../lib/clusters.ts'
import type { Contender } from '../lib/rounds.ts'
import type { Place } from './stores.ts'

const ETCD = ['etcd=3.4.16']
/** `etcd3` only brings etcd's `.proto` files. */
const ETCD_CLIENT = ['@grpc/grpc-js@1.14.7', '@grpc/proto-loader@0.8.1', 'etcd3@1.1.2']
const START_MS_MAX = 60_000

export interface System extends Contender {
  readonly place: Omit<Place, 'name'>
  discard(): Promise<void>
}

/** A log's topics have `flush.before.ack=true` by themselves. */
export async function startOurs(checkout?: string): Promise<System> {
  const cluster = await startHighwaterCluster({}, undefined, checkout)
  const addresses = cluster.bootstrap.split(',')
  return { ...cluster, place: { kind: 'highwater', addresses, folder: checkout ?? projectRoot } }
}

/** Installs it and its client into the cache, once. */
export async function startEtcd(): Promise<System> {
  const [program = ''] = await required(installFromCondaForge('etcd', ETCD))
  const folder = join(await installFromNpm(ETCD_CLIENT), '..', '..')
  const ports = await freePorts(6)
  const data = temporaryFolder('etcd')
  const members = [0, 1, 2].map((index) => ({
    name: `member-${index}`,
    address: `127.0.0.1:${ports[index]}`,
    peerUrl: `http://127.0.0.1:${ports[3 + index]}`,
  }))
  const children = members.map(({ name, address, peerUrl }) => {
    const settings = {
      name,
      'data-dir': join(data, name),
      'listen-client-urls': `http://${address}`,
      'advertise-client-urls': `http://${address}`,
      'listen-peer-urls': peerUrl,
      'initial-advertise-peer-urls': peerUrl,
      'initial-cluster': members.map((it) => `${it.name}=${it.peerUrl}`).join(),
    }
    return new Child(
      program,
      Object.entries(settings).map(([key, value]) => `--${key}=${value}`),
    )
  })
  for (const child of children) await child.waitForOutput(/ready to serve client/, START_MS_MAX)
  return {
    name: 'etcd',
    pids: children.map(({ pid }) => pid),
    place: { kind: 'etcd', addresses: members.map(({ address }) => address), folder },
    async discard() {
      for (const child of children) child.kill('SIGKILL')
      await Promise.all(children.map(({ ended }) => ended))
      rmSync(data, { recursive: true })
    },
  }
}

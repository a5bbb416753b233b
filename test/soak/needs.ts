/** What soaks need of the machine. Each function throws with the cause when it cannot be had. */
import { FaultyDisk } from '../harness/faulty-disk.ts'
import { installFromDebian, required } from '../harness/install.ts'
import { HostNetwork } from '../harness/network.ts'
import { PoweredDisks } from '../harness/powered-disks.ts'

export async function needPoweredDisks(): Promise<void> {
  refuseFor(await PoweredDisks.obstacle())
}

export async function needFaultyDisk(): Promise<void> {
  refuseFor(await FaultyDisk.obstacle())
}

export async function needNetwork(): Promise<void> {
  await required(installFromDebian('ip', ['iproute2']))
  await required(installFromDebian('nft', ['nftables']))
  refuseFor(await HostNetwork.obstacle())
}

function refuseFor(obstacle: string | null): void {
  if (obstacle !== null) throw new Error(`Cannot run this soak: ${obstacle}`)
}

import { installFromDebian, required } from '../harness/install.ts'
import { HostNetwork } from '../harness/network.ts'

/** Containers and pods run under bubblewrap, in network namespaces. Throws if they cannot. */
export async function requireNamespaces(): Promise<void> {
  await required(installFromDebian('ip', ['iproute2']))
  await required(installFromDebian('bwrap', ['bubblewrap']))
  const obstacle = await HostNetwork.obstacle()
  if (obstacle !== null) throw new Error(`Cannot run this test: ${obstacle}`)
}

/** Simulated nodes with a backup, and what their store holds. */
import { SimStore } from '#foundation/simulated'
import type { ArchiverReport } from '#kafka/http-reports'
import { ArchiveReader } from '#storage/archive'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'

export const BOTH = 'broker,controller'
export const BACKUP = {
  'backup.url': 's3://bucket/x',
  'backup.interval.ms': '1000',
  'http.listener': '127.0.0.1:9644',
}

export function storeFor(...nodes: [TestNode, ...TestNode[]]): SimStore {
  const store = new SimStore(nodes[0].io.clock)
  for (const node of nodes) node.openObjectStore = async () => store.handle(node.process.io.clock)
  return store
}

export function settle<T>(node: TestNode, work: Promise<T>): Promise<T> {
  return node.machine.world.settle(work, { forMs: 120_000 })
}

export async function get(node: TestNode, path: string): Promise<string> {
  return (await node.get(path))?.text() ?? ''
}

export async function reportOf(node: TestNode): Promise<ArchiverReport> {
  return JSON.parse(await settle(node, get(node, '/api/backup?ends=true'))) as ArchiverReport
}

/** Where `t-0` ends in the store's newest exact point. */
export function archivedEnd(
  node: TestNode,
  store: SimStore,
  id?: string,
): Promise<number | undefined> {
  const read = async () => {
    const reader = await ArchiveReader.open(node.io, store, { id })
    const { logs } = await reader.load((await reader.choose({})).point.id)
    return [...logs].find(([log]) => log.startsWith('t/'))?.[1].end
  }
  return settle(node, read())
}

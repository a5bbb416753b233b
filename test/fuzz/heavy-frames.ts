/** What the costliest requests that the limits allow cost a node, one at a time: long arrays in every API, compressed bombs. */
import { connect } from 'node:net'
import { Prng } from '#foundation/base'
import { soundBatch } from './batches.ts'
import { makeCorpus } from './corpus.ts'
import { BROKER_ID } from './drafts.ts'
import { connectTo, createTopics } from './good-client.ts'
import { fateOf } from './predict.ts'
import type { WatchReport } from './watch-loop.ts'
import { WatchedNode } from './watched-node.ts'

/** No answer and no end for so long: the node is stuck, or the answer was lost. */
const PATIENCE_MS = 120_000

export interface HeavyOptions {
  readonly seed: number
  readonly partitions: number
  /** The name of the only API that is tried. */
  readonly api?: string | undefined
  readonly countsSteps: boolean
  /** Gets what each frame has cost, and all of it in one line. */
  readonly onFrame: (report: WatchReport, text: string) => void
}

/** Sends one frame; resolves with what came of it. */
function send(port: number, frame: Buffer): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    let received = 0
    let wanted = Infinity
    const finish = (outcome: string): void => {
      clearTimeout(patience)
      socket.destroy()
      resolve(outcome)
    }
    const patience = setTimeout(() => finish('no answer'), PATIENCE_MS)
    socket.on('data', (chunk: Buffer) => {
      if (received === 0) wanted = chunk.readInt32BE(0) + 4
      received += chunk.length
      if (received >= wanted) finish(`${received} bytes`)
    })
    socket.on('error', () => {})
    socket.on('close', () => finish('closed'))
    socket.write(frame)
  })
}

/** Returns what went wrong, apart from the costs. */
export async function sendHeavyFrames(options: HeavyOptions): Promise<string[]> {
  const node = await WatchedNode.start(
    { 'auto.create.topics.enable': 'false' },
    options.countsSteps,
  )
  const admin = await connectTo(node.port)
  const prng = new Prng(options.seed)
  const topics = await createTopics(admin, [
    { name: 'fuzz-plain', partitions: options.partitions },
    { name: 'fuzz-other', partitions: 3 },
  ])
  const served = new Map(
    (admin.apiVersions?.apiKeys ?? []).map(({ apiKey, minVersion, maxVersion }) => [
      apiKey,
      [minVersion, maxVersion] as const,
    ]),
  )
  const world = { topics, groups: ['g'], brokerId: BROKER_ID, batch: () => soundBatch(prng) }
  const problems: string[] = []
  await node.report()
  // A node spreads the bombs of one request over many turns, so their steps say nothing of a stall.
  const frames = makeCorpus(prng, world, served, 1).heavy(!options.countsSteps)
  for (const { api, version, bytes } of frames) {
    if (api !== (options.api ?? api) || fateOf(bytes.subarray(4), served) === 'silent') continue
    const outcome = await send(node.port, bytes)
    const report = await node.report()
    const { steps, worst, rssBytes } = report
    const text = `${api} v${version}, ${bytes.length} bytes: ${outcome}, ${steps} steps, stall ${worst.ownMs.toFixed(1)} ms, ${(rssBytes / 1024 / 1024).toFixed(0)} MiB`
    options.onFrame(report, text)
    if (outcome === 'no answer') problems.push(text)
  }
  admin.close()
  await node.child.stop()
  return [...problems, ...node.brokenLines()]
}

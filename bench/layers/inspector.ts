/** Takes profiles of another Node process, through its inspector. */
import type { HeapProfiler, Profiler } from 'node:inspector'
import type { Call } from './layers.ts'

/** V8's default of 32 KiB would give a short turn too few samples. */
const HEAP_SAMPLE_BYTES = 4096

export class Inspector {
  readonly #socket: WebSocket
  #lastId = 0

  static async connect(url: string): Promise<Inspector> {
    const socket = new WebSocket(url)
    await new Promise((resolve, reject) => {
      socket.addEventListener('open', resolve)
      socket.addEventListener('error', () => reject(new Error(`Cannot connect to ${url}`)))
    })
    return new Inspector(socket)
  }

  private constructor(socket: WebSocket) {
    this.#socket = socket
  }

  /** The samples of the event loop's thread during `work`. */
  async timeOf(work: () => Promise<unknown>): Promise<Call> {
    await this.#send('Profiler.enable')
    await this.#send('Profiler.start')
    await work()
    const { nodes } = (await this.#send<Profiler.StopReturnType>('Profiler.stop')).profile
    const byId = new Map(nodes.map((node) => [node.id, node]))
    const callOf = ({ callFrame, hitCount = 0, children = [] }: Profiler.ProfileNode): Call => ({
      file: callFrame.url,
      name: callFrame.functionName,
      amount: hitCount,
      callees: children.map((id) => callOf(byId.get(id) as Profiler.ProfileNode)),
    })
    return callOf(nodes[0] as Profiler.ProfileNode)
  }

  /** The bytes that `work` has allocated on V8's heap, with those that were collected meanwhile. */
  async allocationsOf(work: () => Promise<unknown>): Promise<Call> {
    await this.#send('HeapProfiler.startSampling', {
      samplingInterval: HEAP_SAMPLE_BYTES,
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true,
    })
    await work()
    const { profile } = await this.#send<HeapProfiler.StopSamplingReturnType>(
      'HeapProfiler.stopSampling',
    )
    const callOf = (node: HeapProfiler.SamplingHeapProfileNode): Call => ({
      file: node.callFrame.url,
      name: node.callFrame.functionName,
      amount: node.selfSize,
      callees: node.children.map(callOf),
    })
    return callOf(profile.head)
  }

  close(): void {
    this.#socket.close()
  }

  #send<Result>(method: string, params: object = {}): Promise<Result> {
    const id = ++this.#lastId
    return new Promise((resolve, reject) => {
      const listener = ({ data }: MessageEvent): void => {
        const answer = JSON.parse(data as string) as { id?: number; result: Result; error?: object }
        if (answer.id !== id) return
        this.#socket.removeEventListener('message', listener)
        if (answer.error === undefined) resolve(answer.result)
        else reject(new Error(`${method} has failed: ${JSON.stringify(answer.error)}`))
      }
      this.#socket.addEventListener('message', listener)
      this.#socket.send(JSON.stringify({ id, method, params }))
    })
  }
}

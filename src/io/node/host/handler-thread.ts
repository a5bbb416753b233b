/**
 * Runs an HTTP handler in a worker thread, which exists only while somebody uses it.
 *
 * Each request has its own message channel. The worker sends the head of the response, then one
 * chunk of the body for each message it gets, then null. So a slow browser slows its stream down,
 * and nothing piles up in memory. Either side cancels by closing the channel.
 */
import { MessageChannel, parentPort, Worker } from 'node:worker_threads'
import type { MessagePort } from 'node:worker_threads'

const IDLE_MS = 60_000
const BODY_BYTES_MAX = 4 * 1024 * 1024
/** A worker that needs more heap ends with an error, and the broker goes on. */
const HEAP_MB_MAX = 512

type Handler = (request: Request, extra: unknown) => Response | Promise<Response>

interface Call {
  readonly extra: unknown
  readonly url: string
  readonly method: string
  readonly body: Uint8Array | null
  readonly port: MessagePort
}

export class HandlerThread {
  readonly #entry: URL
  #worker: Worker | null = null
  #failure = 'it was stopped'
  #openCalls = 0
  #idleTimer: NodeJS.Timeout | undefined
  #isClosed = false

  /** @param entry a module that calls {@link answerParent} */
  constructor(entry: URL) {
    this.#entry = entry
  }

  /** Starts the thread unless it runs. */
  start(): Worker {
    if (this.#isClosed) throw new Error('Cannot answer the request: the node is stopping')
    if (this.#worker !== null) return this.#worker
    const worker = new Worker(this.#entry, {
      // Modules that were preloaded for the broker, such as monitoring agents, must not run twice.
      execArgv: [],
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MB_MAX },
    })
    worker.on('error', (error: Error) => (this.#failure = error.message))
    worker.on('exit', () => {
      if (this.#worker === worker) this.#worker = null
    })
    this.#countCalls(0)
    return (this.#worker = worker)
  }

  /** @param extra makes plain data that the handler gets beside the request */
  async fetch(request: Request, extra: () => Promise<unknown>): Promise<Response> {
    const body = request.body === null ? null : await readBody(request.body)
    if (body === 'too large') {
      const error = `Cannot read the request: it is larger than ${BODY_BYTES_MAX} bytes`
      return Response.json({ error }, { status: 413 })
    }
    const data = await extra()
    request.signal.throwIfAborted()
    const worker = this.start()
    const { port1: port, port2 } = new MessageChannel()
    const call: Call = { url: request.url, method: request.method, body, extra: data, port: port2 }
    worker.postMessage(call, [port2])
    this.#countCalls(1)
    request.signal.addEventListener('abort', () => port.close())
    return new Promise((resolve, reject) => {
      port.once('message', (head: ResponseInit) => resolve(new Response(bodyFrom(port), head)))
      port.once('close', () => {
        this.#countCalls(-1)
        reject(new Error(`The worker thread did not answer: ${this.#failure}`))
      })
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#stop()
  }

  #countCalls(change: number): void {
    this.#openCalls += change
    clearTimeout(this.#idleTimer)
    if (this.#openCalls > 0) return
    this.#idleTimer = setTimeout(() => void this.#stop(), IDLE_MS).unref()
  }

  async #stop(): Promise<void> {
    const worker = this.#worker
    this.#worker = null
    await worker?.terminate()
  }
}

async function readBody(stream: AsyncIterable<Uint8Array>): Promise<Buffer | 'too large'> {
  const chunks: Uint8Array[] = []
  let sizeBytes = 0
  for await (const chunk of stream) {
    sizeBytes += chunk.length
    if (sizeBytes > BODY_BYTES_MAX) return 'too large'
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

function bodyFrom(port: MessagePort): ReadableStream<Uint8Array> {
  let isCancelled = false
  return new ReadableStream({
    start(controller) {
      port.on('message', (chunk: Uint8Array | null) => {
        if (chunk === null) port.close()
        else if (!isCancelled) controller.enqueue(chunk)
      })
      port.once('close', () => {
        if (!isCancelled) controller.close()
      })
    },
    pull: () => port.postMessage('more', []),
    cancel() {
      isCancelled = true
      port.close()
    },
  })
}

/** The worker's side: answers the requests that {@link HandlerThread} passes on. */
export function answerParent(handler: Handler): void {
  parentPort?.on('message', (call: Call) => {
    answer(handler, call).catch(() => call.port.close())
  })
}

async function answer(handler: Handler, { extra, url, method, body, port }: Call): Promise<void> {
  const cancelled = new AbortController()
  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined = undefined
  const cancelBody = (): void => void reader?.cancel().catch(() => {})
  const sendChunk = async (): Promise<void> => {
    const chunk = (await reader?.read())?.value
    // A copy owns its memory, so it can move to the other thread at no cost there.
    const copy = chunk === undefined ? null : new Uint8Array(chunk)
    port.postMessage(copy, copy === null ? [] : [copy.buffer])
  }
  port.on('message', () => void sendChunk().catch(() => port.close()))
  port.once('close', () => {
    cancelled.abort()
    cancelBody()
  })
  const response = await handler(
    new Request(url, { method, body, signal: cancelled.signal }),
    extra,
  )
  reader = response.body?.getReader()
  if (cancelled.signal.aborted) return cancelBody()
  port.postMessage({ status: response.status, headers: [...response.headers] }, [])
}

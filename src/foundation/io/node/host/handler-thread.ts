/**
 * Runs an HTTP handler in a worker thread, which exists only while somebody uses it.
 *
 * Each request has its own message channel. The worker sends the head of the response, the chunks
 * of the body, and then null. After each chunk, its writer waits until the parent asks for more. So
 * a slow browser slows its stream down, and nothing piles up in memory. Either side cancels by
 * closing the channel. Meanwhile the handler may ask for what only the parent knows.
 *
 * The handler gets no `Request` and returns no `Response`: a new thread would have to load Node's
 * `fetch` for them, while the first page waits.
 */
import { MessageChannel } from 'node:worker_threads'
import type { MessagePort } from 'node:worker_threads'
import { expectWork } from '../process/idle-memory.ts'
import { joinParent, startThread } from '../worker-threads/index.ts'
import type { Thread } from '../worker-threads/index.ts'

const IDLE_MS = 60_000
const BODY_BYTES_MAX = 4 * 1024 * 1024
/** A worker that needs more heap ends with an error, and the broker goes on. */
const HEAP_MB_MAX = 512

export interface ThreadRequest {
  readonly extra: unknown
  readonly body: string
  /** Aborted when the caller no longer waits. */
  readonly signal: AbortSignal
  /** Calls the `answerWorker` of this request. Rejects if that does, or if the request has ended. */
  readonly askParent: (question: unknown) => Promise<unknown>
}

export interface ThreadResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  /** The whole text, or a function that writes it piece by piece. */
  readonly body: string | ((write: Write) => Promise<void>)
}

/** Resolves when the caller wants more, or has left. */
type Write = (text: string) => Promise<void>
type Handler = (request: ThreadRequest) => Promise<ThreadResponse>

type AnswerWorker = (question: unknown) => Promise<unknown>

interface Call {
  readonly id: number
  readonly extra: unknown
  readonly method: string
  readonly body: Uint8Array | null
}

interface WorkerSide {
  /** Resolves when the whole response has gone to `port`. */
  answer(call: Call, port: MessagePort): Promise<void>
}

interface ParentSide {
  ask(callId: number, question: unknown): Promise<unknown>
}

export class HandlerThread {
  readonly #entry: URL
  readonly #openCalls = new Map<number, AnswerWorker>()
  #thread: Thread<WorkerSide> | null = null
  #nextId = 0
  #idleTimer: NodeJS.Timeout | undefined
  #isClosed = false

  /** @param entry a module that calls {@link answerParent} */
  constructor(entry: URL) {
    this.#entry = entry
  }

  /** Starts the thread unless it runs. */
  start(): Thread<WorkerSide> {
    if (this.#isClosed) throw new Error('Cannot answer the request: the node is stopping')
    if (this.#thread !== null) return this.#thread
    expectWork()
    const ask: ParentSide['ask'] = (callId, question) =>
      this.#openCalls.get(callId)?.(question) ?? Promise.reject(new Error('The request has ended'))
    const thread = startThread<WorkerSide>(this.#entry, {
      functions: { ask },
      limits: { maxOldGenerationSizeMb: HEAP_MB_MAX, maxYoungGenerationSizeMb: 8 },
    })
    void thread.ended.then(() => this.#thread === thread && (this.#thread = null))
    this.#resetIdleTimer()
    return (this.#thread = thread)
  }

  /**
   * @param extra makes plain data that the handler gets beside the request
   * @param answerWorker answers the handler's questions, with plain data
   */
  async fetch(
    request: Request,
    extra: () => Promise<unknown>,
    answerWorker: AnswerWorker = takeNoQuestion,
  ): Promise<Response> {
    const body = request.body === null ? null : await readBody(request.body)
    if (body === 'too large') {
      const error = `Cannot read the request: it is larger than ${BODY_BYTES_MAX} bytes`
      return Response.json({ error }, { status: 413 })
    }
    const data = await extra()
    request.signal.throwIfAborted()
    const { peer } = this.start()
    const id = this.#nextId++
    const { port1: port, port2 } = new MessageChannel()
    this.#openCalls.set(id, answerWorker)
    this.#resetIdleTimer()
    port.once('close', () => {
      this.#openCalls.delete(id)
      this.#resetIdleTimer()
    })
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        port.close()
        reject(error)
      }
      port.once('message', (head: ResponseInit) => resolve(new Response(bodyFrom(port), head)))
      request.signal.addEventListener('abort', () => fail(request.signal.reason as Error))
      peer.answer({ id, method: request.method, body, extra: data }, port2).catch(fail)
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#stop()
  }

  #resetIdleTimer(): void {
    clearTimeout(this.#idleTimer)
    if (this.#openCalls.size > 0) return
    this.#idleTimer = setTimeout(() => void this.#stop(), IDLE_MS).unref()
  }

  async #stop(): Promise<void> {
    const thread = this.#thread
    this.#thread = null
    thread?.end()
    await thread?.ended
  }
}

function takeNoQuestion(): Promise<never> {
  return Promise.reject(new Error('The parent takes no question for this request'))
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
  joinParent<undefined, ParentSide>(({ peer }): WorkerSide => ({
    answer: (call, port) =>
      answer(handler, call, port, peer).catch((error: Error) => {
        process.emitWarning(error)
        throw new Error(`The worker thread did not answer: ${error.message}`)
      }),
  }))
}

async function answer(
  handler: Handler,
  { id, extra, method, body }: Call,
  port: MessagePort,
  parent: ParentSide,
): Promise<void> {
  const cancelled = new AbortController()
  const { signal } = cancelled
  const writers: Array<() => void> = []
  const resume = (): void => {
    for (const writer of writers.splice(0)) writer()
  }
  port.on('message', resume)
  port.once('close', () => {
    cancelled.abort()
    resume()
  })
  const send = (text: string): void => {
    // The chunk owns its memory, so it can move to the other thread at no cost there.
    const chunk = new TextEncoder().encode(text)
    port.postMessage(chunk, [chunk.buffer])
  }
  const write: Write = async (text) => {
    if (signal.aborted) return
    send(text)
    await new Promise<void>((resolve) => writers.push(resolve))
  }
  const text = body === null ? '' : new TextDecoder().decode(body)
  const askParent = (question: unknown) => parent.ask(id, question)
  const { body: content, ...head } = await handler({ extra, body: text, signal, askParent })
  port.postMessage(head, [])
  if (typeof content === 'string') send(content)
  // Nobody would read or cancel the stream of a HEAD request.
  else if (method !== 'HEAD') await content(write)
  port.postMessage(null, [])
}

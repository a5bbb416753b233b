/** Serves a {@link PlainHandler} with Node's own HTTP server. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { HttpPeer, PlainHandler, PlainRequest } from '../../plain-http.ts'

export async function answerPlainly(
  handle: PlainHandler,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  peer: HttpPeer,
): Promise<void> {
  const { status, headers, body } = await handle({
    method: incoming.method ?? 'GET',
    target: incoming.url ?? '/',
    peer,
    header: (name) => incoming.headers[name]?.toString() ?? null,
    readBody: (mayTake) => readBody(incoming, mayTake),
  })
  outgoing.writeHead(status, { ...headers, 'Content-Length': Buffer.byteLength(body) })
  outgoing.end(body)
}

function readBody(
  incoming: IncomingMessage,
  mayTake: Parameters<PlainRequest['readBody']>[0],
): Promise<Buffer | null> {
  if (incoming.destroyed) return Promise.resolve(null)
  return new Promise((resolve) => {
    const chunks: Buffer[] = []
    const take = (chunk: Buffer): void => {
      if (mayTake(chunk.length)) return void chunks.push(chunk)
      // The rest is read and dropped, so that the peer gets to see the refusal.
      incoming.off('data', take)
      chunks.length = 0
      resolve(null)
    }
    incoming.on('data', take)
    incoming.once('end', () => resolve(Buffer.concat(chunks)))
    incoming.once('close', () => resolve(null))
  })
}

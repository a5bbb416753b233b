/** A stand-in for a schema registry with Confluent's API. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'

export interface Registry {
  readonly url: string
  /** Each request's path and `Authorization` header. */
  readonly requests: Array<readonly [path: string, authorization: string | undefined]>
}

const servers: Server[] = []

export function closeRegistries(): void {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
}

/**
 * It keeps no process alive, and ends with its test file.
 *
 * @param answers by path; a string redirects there
 * @param authorization the only header that it accepts. A refusal repeats the one that it got.
 */
export async function startRegistry(
  answers: Readonly<Record<string, object | string>>,
  authorization?: string,
  port = 0,
): Promise<Registry> {
  const requests: Registry['requests'] = []
  const server = createServer(({ url = '', headers }, response) => {
    requests.push([url, headers.authorization])
    const answer = answers[url]
    if (authorization !== undefined && headers.authorization !== authorization)
      response.writeHead(401).end(JSON.stringify({ error: headers.authorization }))
    else if (typeof answer === 'string') response.writeHead(307, { Location: answer }).end()
    else response.writeHead(answer ? 200 : 404).end(JSON.stringify(answer ?? {}))
  })
  servers.push(server)
  await once(server.listen(port, '127.0.0.1').unref(), 'listening')
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

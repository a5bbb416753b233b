import { connect, createServer } from 'node:net'
import type { Server } from 'node:net'
import type { Connection, ConnectOptions, Listener, ListenOptions, Network } from '../../network.ts'
import { NetworkError } from '../../network.ts'
import { bindAll } from './bind.ts'
import type { Bound } from './bind.ts'
import { NodeConnection } from './connection.ts'
import { networkError } from '../errors.ts'
import { ownName } from './own-name.ts'
import { refuseIfOutOfFiles } from './refuse.ts'
import { canShareBuffer, receiveAccepted, receiveByEvents, receiveOptions } from './receive.ts'
import type { ByteSink } from './receive.ts'

/** Idle time before the kernel sends keep-alive probes (ten, one per second). */
const KEEP_ALIVE_AFTER_MS = 60_000

const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_AFTER_MS,
} as const

/**
 * Real TCP. Calls `onAcceptError` when it cannot accept a connection, usually because file
 * descriptors have run out.
 */
export function nodeNetwork(onAcceptError: (error: NetworkError) => void): Network {
  return {
    listen: (options, accept) => listen(options, accept, onAcceptError),
    connect: dial,
    ownName: () => ownName(),
  }
}

async function listen(
  { host, port }: ListenOptions,
  accept: (connection: Connection) => void,
  onAcceptError: (error: NetworkError) => void,
): Promise<Listener> {
  const make = (): Server =>
    createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (accepted) => {
      const refusal = refuseIfOutOfFiles(accepted)
      if (refusal !== null) {
        onAcceptError(refusal)
        return
      }
      const sink: ByteSink = { deliver: () => {} }
      accept(new NodeConnection(receiveAccepted(accepted, sink), sink))
    })
  try {
    const bound = await bindAll(host, port, make)
    for (const server of bound.servers) {
      server.on('error', (error) => onAcceptError(networkError('accept a connection', error)))
    }
    return listenerOf(bound)
  } catch (error) {
    throw networkError(`listen on ${host}:${port}`, error)
  }
}

function listenerOf({ host, port, isLocal, servers }: Bound): Listener {
  return {
    host,
    port,
    isLocal,
    close: () => {
      // The port is free at once. The callback of `close` would also wait for open connections.
      for (const server of servers) server.close()
      return new Promise((resolve) => setImmediate(resolve))
    },
  }
}

function dial(options: ConnectOptions): Promise<Connection> {
  const { host, port, timeoutMs } = options
  const sink: ByteSink = { deliver: () => {} }
  const socket = connect({ host, port, ...SOCKET_OPTIONS, ...receiveOptions(sink) })
  return new Promise((resolve, reject) => {
    const action = `connect to ${host}:${port}`
    const timer = setTimeout(() => {
      socket.destroy()
      reject(new NetworkError('TIMED_OUT', `Cannot ${action}: no answer within ${timeoutMs} ms`))
    }, timeoutMs)
    const refuse = (error: Error): void => {
      clearTimeout(timer)
      reject(networkError(action, error))
    }
    socket.once('error', refuse)
    socket.once('connect', () => {
      clearTimeout(timer)
      socket.off('error', refuse)
      if (!canShareBuffer) receiveByEvents(socket, sink)
      resolve(new NodeConnection(socket, sink))
    })
  })
}

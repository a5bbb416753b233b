import { createServer } from 'node:net'
import type { Server, Socket } from 'node:net'
import type { Connection, Listener, ListenOptions, Network } from '../../network.ts'
import type { NetworkError } from '../../network.ts'
import { realImmediate } from '../timers/index.ts'
import type { Bound } from './bind.ts'
import { SocketConnection, remoteHostOf } from './connection.ts'
import { dial, dialTls, SOCKET_OPTIONS } from './dial.ts'
import { networkError } from '../errors.ts'
import { ownName } from './own-name.ts'
import { bindForUsers } from './own-user.ts'
import { usesReservedFd, refuseIfOutOfFiles } from './refuse.ts'
import { newSink, receiveAccepted } from './receive.ts'
import { NodeTlsPeer } from './tls-peer.ts'
import { tryHandshake } from './tls-server.ts'

/**
 * Real TCP. Calls `onAcceptError` when it cannot accept a connection, usually because file
 * descriptors have run out.
 */
export function nodeNetwork(onAcceptError: (error: NetworkError) => void): Network {
  return {
    listen: (options, accept) =>
      listen(options, (socket) => accept(plainConnection(socket)), onAcceptError),
    connect: dial,
    ownName: () => ownName(),
    tls: {
      listen: (options, accept) =>
        listen(options, (socket) => accept(new NodeTlsPeer(socket)), onAcceptError),
      connect: dialTls,
      tryHandshake,
    },
  }
}

function plainConnection(accepted: Socket): Connection {
  const sink = newSink()
  const { remotePort = 0 } = accepted
  const peer = {
    remoteHost: remoteHostOf(accepted),
    remotePort,
    usesReservedFd: usesReservedFd(),
  }
  return new SocketConnection(receiveAccepted(accepted, sink), sink, peer)
}

async function listen(
  options: ListenOptions,
  accept: (socket: Socket) => void,
  onAcceptError: (error: NetworkError) => void,
): Promise<Listener> {
  const make = (onConnection: (socket: Socket) => void): Server =>
    createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (accepted) => {
      const refusal = refuseIfOutOfFiles(accepted)
      if (refusal !== null) {
        onAcceptError(refusal)
        return
      }
      onConnection(accepted)
    })
  try {
    const bound = await bindForUsers(options, make, accept)
    for (const server of bound.servers) {
      server.on('error', (error) => onAcceptError(networkError('accept a connection', error)))
    }
    return listenerOf(bound)
  } catch (error) {
    throw networkError(`listen on ${options.host}:${options.port}`, error)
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
      return new Promise((resolve) => realImmediate(resolve))
    },
  }
}

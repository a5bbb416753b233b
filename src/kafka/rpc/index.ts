export { connectHedged } from './connect-hedged.ts'
export { ConnectionCache } from './connection-cache.ts'
export { FrameReader } from './frame-reader.ts'
export type { FrameProblem } from './frame-reader.ts'
export { offsetTimestamps, sendListOffsets } from './list-offsets.ts'
export type { ListedOffset } from './list-offsets.ts'
export { NodeConnection, RpcError } from './node-connection.ts'
export type {
  ConnectionTraffic,
  NodeConnectionOptions,
  RpcErrorCode,
  SendOptions,
} from './node-connection.ts'
export { CLIENT_SOFTWARE } from './software.ts'
export type { ActingUser, ClientMechanism, ClientSasl, ClientSecurity } from './client-security.ts'
export type { Interceptor } from './node-connection.ts'

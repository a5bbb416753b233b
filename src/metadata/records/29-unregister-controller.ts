import { int32, message } from '../../wire/index.ts'

/** A controller left the cluster for good (metadata.version 33, KIP-1312). */
export const UnregisterControllerRecord = message(
  { name: 'UnregisterControllerRecord', key: 29, versions: [0, 0], flexibleSince: 0 },
  { controllerId: int32 },
)

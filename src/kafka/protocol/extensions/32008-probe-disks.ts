/**
 * ProbeDisks: a node that suspects its own disk asks how fast another node's disks are. That node
 * measures them for the next seconds, and answers at once with what it knows so far.
 */
import { array, bool, field, int16, int32, message, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ProbeDisksRequest = message(
  { name: 'ProbeDisksRequest', key: 32_008, versions: [0, 0], flexibleSince: 0 },
  {},
)

export const ProbeDisksResponse = message(
  { name: 'ProbeDisksResponse', key: 32_008, versions: [0, 0], flexibleSince: 0 },
  {
    errorCode: int16,
    /** The log dirs that have not failed. `DiskReport` in `liveness` explains the fields. */
    dirs: array({
      directoryId: uuid,
      holdsMetadata: bool,
      flushMs: int32,
      longestWaitMs: int32,
      isDegraded: bool,
      recentProbeMs: field(int32, { tag: 0, default: -1 }),
    }),
  },
)

export const ProbeDisksApi = defineApi(ProbeDisksRequest, ProbeDisksResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode) => ({ errorCode, dirs: [] }),
})

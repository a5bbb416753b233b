/**
 * Request and response schemas of BrokerRegistration, which a starting broker sends to register
 * with the controller and get its broker epoch (KIP-631).
 *
 * - Version 1 adds a flag for the migration from ZooKeeper, which is obsolete.
 * - Version 2 adds the ids of the log directories (KIP-858).
 * - Version 3 adds the broker's previous epoch, if it shut down cleanly (KIP-966).
 * - Version 4 allows supported features whose range begins at 0 (KAFKA-17011).
 */
import {
  array,
  bool,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  string,
  uint16,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const BrokerRegistrationRequest = message(
  { name: 'BrokerRegistrationRequest', key: 62, versions: [0, 4], flexibleSince: 0 },
  {
    brokerId: int32,
    clusterId: string,
    incarnationId: uuid,
    listeners: array({
      name: string,
      host: string,
      port: uint16,
      securityProtocol: int16,
    }),
    features: array({
      name: string,
      minSupportedVersion: int16,
      maxSupportedVersion: int16,
    }),
    rack: nullable(string),
    isMigratingZkBroker: field(bool, { since: 1 }),
    logDirs: field(array(uuid), { since: 2 }),
    previousBrokerEpoch: field(int64, { since: 3, default: -1 }),
  },
)

export const BrokerRegistrationResponse = message(
  { name: 'BrokerRegistrationResponse', key: 62, versions: [0, 4], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    brokerEpoch: field(int64, { default: -1 }),
  },
)

export const BrokerRegistrationApi = defineApi(
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
  {
    listeners: ['controller'],
    refuse: (_request, errorCode) => ({ errorCode }),
  },
)

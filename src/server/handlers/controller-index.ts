import { fetchMetadata } from './01-fetch-metadata.ts'
import { saslHandshake } from './17-sasl-handshake.ts'
import { apiVersions } from './18-api-versions.ts'
import { describeAcls } from './29-describe-acls.ts'
import { describeConfigs } from './32-describe-configs.ts'
import { saslAuthenticate } from './36-sasl-authenticate.ts'
import { vote } from './52-vote.ts'
import { beginQuorumEpoch } from './53-begin-quorum-epoch.ts'
import { endQuorumEpoch } from './54-end-quorum-epoch.ts'
import { describeQuorum } from './55-describe-quorum.ts'
import { envelope } from './58-envelope.ts'
import { fetchSnapshot } from './59-fetch-snapshot.ts'
import { describeControllers } from './60-describe-cluster.ts'
import { registerBroker } from './62-broker-registration.ts'
import { brokerHeartbeat } from './63-broker-heartbeat.ts'
import { addRaftVoter } from './80-add-raft-voter.ts'
import { removeRaftVoter } from './81-remove-raft-voter.ts'
import { updateRaftVoter } from './82-update-raft-voter.ts'
import { fromClients, fromNodes } from './controller-requests.ts'
import { authorized } from '../authorization/index.ts'
import type { Handler } from '../handler.ts'
import type { ControllerServices } from '../services.ts'

/** What brokers may pass on for their clients. */
const forwardable: readonly Handler<ControllerServices>[] = [
  ...fromClients,
  describeQuorum,
  addRaftVoter,
  removeRaftVoter,
]

/** What is served on the listeners of a controller, by key. */
export const controllerHandlers: readonly Handler<ControllerServices>[] = authorized('controller', [
  ...forwardable,
  ...fromNodes,
  envelope(authorized('controller', forwardable)),
  fetchMetadata,
  vote,
  beginQuorumEpoch,
  endQuorumEpoch,
  fetchSnapshot,
  updateRaftVoter,
  saslHandshake,
  saslAuthenticate,
  apiVersions,
  describeAcls,
  describeConfigs,
  describeControllers,
  registerBroker,
  brokerHeartbeat,
]).sort((a, b) => a.api.key - b.api.key)

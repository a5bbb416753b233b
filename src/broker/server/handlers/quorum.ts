/** The APIs of the metadata quorum (KIP-595, KIP-630, KIP-836, KIP-853, KIP-996). */
import {
  AddRaftVoterApi,
  BeginQuorumEpochApi,
  DescribeQuorumApi,
  EndQuorumEpochApi,
  FetchApi,
  FetchSnapshotApi,
  RemoveRaftVoterApi,
  UpdateRaftVoterApi,
  VoteApi,
} from '#kafka/protocol'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import type { ControllerServices, NodeServices } from '../services.ts'

/** The Raft APIs that voters and observers send to each other. */
export const quorumHandlers: readonly Handler<ControllerServices>[] = [
  defineHandler(FetchApi, {
    authorize(request, { access, runHandler, refuse }) {
      const errorCode = access.check('CLUSTER_ACTION', 'CLUSTER')
      // As in Kafka, only the top-level error code is set.
      return errorCode === 0 ? runHandler(request) : refuse({ ...request, topics: [] }, errorCode)
    },
    handle: (services: NodeServices, request, { session }) =>
      services.quorum.fetch(request, session.listenerName),
  }),
  defineHandler(FetchSnapshotApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: NodeServices, request, { session }) =>
      services.quorum.fetchSnapshot(request, session.listenerName),
  }),
  defineHandler(VoteApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: NodeServices, request, { session }) =>
      services.quorum.vote(request, session.listenerName),
  }),
  defineHandler(BeginQuorumEpochApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: NodeServices, request, { session }) =>
      services.quorum.beginQuorumEpoch(request, session.listenerName),
  }),
  defineHandler(EndQuorumEpochApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: NodeServices, request, { session }) =>
      services.quorum.endQuorumEpoch(request, session.listenerName),
  }),
  defineHandler(UpdateRaftVoterApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: NodeServices, request, { session }) =>
      services.quorum.updateRaftVoter(request, session.listenerName),
  }),
]

/** The admin APIs, which the quorum's leader serves. */
export const quorumAdminHandlers: readonly Handler<ControllerServices>[] = [
  defineHandler(DescribeQuorumApi, {
    authorize: requireClusterAcl('DESCRIBE'),
    handle: (services: NodeServices, request) => services.quorum.describeQuorum(request),
  }),
  defineHandler(AddRaftVoterApi, {
    authorize: requireClusterAcl('ALTER'),
    handle: (services: NodeServices, request) => services.quorum.addRaftVoter(request),
  }),
  defineHandler(RemoveRaftVoterApi, {
    authorize: requireClusterAcl('ALTER'),
    handle: (services: NodeServices, request) => services.quorum.removeRaftVoter(request),
  }),
]

/** The same admin APIs on a broker, which forwards them to the quorum's leader. */
export const quorumForwarders: readonly Handler[] = [
  defineHandler(DescribeQuorumApi, {
    authorize: requireClusterAcl('DESCRIBE'),
    handle: (broker, request, context) => broker.quorumAdmin.describeQuorum(request, context),
  }),
  defineHandler(AddRaftVoterApi, {
    authorize: requireClusterAcl('ALTER'),
    handle: (broker, request, context) => broker.quorumAdmin.addRaftVoter(request, context),
  }),
  defineHandler(RemoveRaftVoterApi, {
    authorize: requireClusterAcl('ALTER'),
    handle: (broker, request, context) => broker.quorumAdmin.removeRaftVoter(request, context),
  }),
]

import {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '#kafka/protocol'
import type { CreateTopicsRequest } from '#kafka/protocol'
import { controllerRequests, takesDefaultReplicas } from '#broker/controller'
import type { RequestOf, TopicCreator } from '#broker/controller'
import type { KnownLeader, Quorum } from '#broker/quorum'
import type { QuorumAdmin } from '#broker/server'
import type { NodeCore } from '../node-core.ts'
import { ControllerChannel } from './controller-channel.ts'
import { Forwarder } from './forwarder.ts'
import { NewTopicDefaults } from './new-topic-defaults.ts'
import { RemoteController } from './remote-controller.ts'
import { topicCreator } from './topic-creator.ts'

/** This node's clients for the active controller and the quorum leader. */
export interface ClusterAccess {
  readonly controller: TopicCreator & Pick<RemoteController, 'lacksAuthorizer'>
  readonly voters: RemoteQuorum
}

/**
 * Forwarded requests, broker requests and heartbeats use separate connections, so that they do not
 * delay each other.
 */
export function openClusterAccess(core: NodeCore): ClusterAccess {
  const { io, identity, quorum, controller, metadata, membership, teardown, changes } = core
  const channel = (): ControllerChannel => {
    const leader = (): KnownLeader => quorum.leader
    return new ControllerChannel({
      ...io,
      security: core.security.toControllers,
      nodeId: identity.nodeId,
      leader,
      health: core.detector,
    })
  }
  const channels = { forwarding: channel(), asking: channel(), lifecycle: channel() }
  const all = Object.values(channels)
  teardown.push(() => {
    for (const one of all) one.close()
  })
  membership.onLeaderChange = () => {
    for (const one of all) one.leaderChanged()
    membership.lifecycle?.beat()
  }
  const forwarder = new Forwarder(channels.forwarding, () => controller.isActive)
  const remote = new RemoteController({ ...channels, forwarder, local: controller })
  const settings = () => metadata.settings
  const defaults = new NewTopicDefaults(core)
  return {
    controller: {
      registerBroker: remote.registerBroker,
      brokerHeartbeat: remote.brokerHeartbeat,
      lacksAuthorizer: () => remote.lacksAuthorizer(),
      ensureTopic: topicCreator({ io, local: controller, remote, changes, defaults, settings }),
      async submit(what, request, by) {
        if (what.key === controllerRequests.createTopics.key) {
          const { topics } = request as RequestOf<typeof CreateTopicsRequest>
          if (topics.some(takesDefaultReplicas))
            await defaults.whenSettled('default.replication.factor')
        }
        const answer = remote.submit(what, request, by)
        return by === undefined ? answer : changes.watch(what, request, answer, { by })
      },
    },
    voters: new RemoteQuorum(quorum, forwarder),
  }
}

/** Forwards admin requests about the metadata quorum to its leader. */
class RemoteQuorum implements QuorumAdmin {
  readonly #quorum: Quorum
  readonly #forwarder: Forwarder

  constructor(quorum: Quorum, forwarder: Forwarder) {
    this.#quorum = quorum
    this.#forwarder = forwarder
  }

  describeQuorum: QuorumAdmin['describeQuorum'] = (body, info) =>
    this.#forwarder.forward({
      request: DescribeQuorumRequest,
      response: DescribeQuorumResponse,
      body,
      info,
      here: () => this.#quorum.describeQuorum(body),
    })

  addRaftVoter: QuorumAdmin['addRaftVoter'] = (body, info) =>
    this.#forwarder.forward({
      request: AddRaftVoterRequest,
      response: AddRaftVoterResponse,
      body,
      info,
      timeoutMs: body.timeoutMs,
      here: () => this.#quorum.addRaftVoter(body),
    })

  removeRaftVoter: QuorumAdmin['removeRaftVoter'] = (body, info) =>
    this.#forwarder.forward({
      request: RemoveRaftVoterRequest,
      response: RemoveRaftVoterResponse,
      body,
      info,
      here: () => this.#quorum.removeRaftVoter(body),
    })
}

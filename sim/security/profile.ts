/**
 * What a seed decides about a run of the security profile. Nodes and faults are those of the cluster
 * profile. Every listener needs a login, and every session expires, also between nodes.
 *
 * What must hold: a node serves nothing that its metadata image of that moment refuses, refuses
 * nothing that the image allows, and answers no request in an expired session. After the faults,
 * the cluster accepts writes again.
 */
import { World } from '#foundation/simulated'
import { drawCluster } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'
import { plainEntry, scramEntry } from './users.ts'

export interface SecurityProfile extends ClusterProfile {
  readonly sessionMs: number
  readonly allowsWithoutAcl: boolean
}

export const USERS = ['alice', 'bob']
export const TOPICS = ['app', 'app-log', 'bills']

export function drawSecurity(seed: number, bounds: ProfileBounds = {}): SecurityProfile {
  const prng = new World({ seed }).prng('security profile')
  const cluster = drawCluster(seed, bounds, 0)
  const sessionMs = prng.pick([2_000, 5_000])
  const allowsWithoutAcl = prng.chance(0.3)
  const secured = Object.entries({
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'sasl.mechanism.inter.broker.protocol': prng.pick(['PLAIN', 'SCRAM-SHA-256']),
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.controller.sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.controller.plain.sasl.jaas.config': plainEntry(['node']),
    'listener.name.plaintext.plain.sasl.jaas.config': plainEntry(['node', 'admin', ...USERS]),
    'listener.name.plaintext.scram-sha-256.sasl.jaas.config': scramEntry,
    'connections.max.reauth.ms': String(sessionMs),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:node;User:admin',
    'allow.everyone.if.no.acl.found': String(allowsWithoutAcl),
  })
  return {
    ...cluster,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      properties: new Map([...node.properties, ...secured]),
    })),
    // These two faults need an inspector that reads the cluster without a login.
    faultKinds: cluster.faultKinds.filter((kind) => kind !== 'rot' && kind !== 'wipe'),
    faults: Math.min(cluster.faults, 6),
    rottingNode: null,
    sessionMs,
    allowsWithoutAcl,
  }
}

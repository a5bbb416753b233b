/**
 * Opens the HTTP port of a broker's schema registry, and connects the registry to the broker. The
 * module `registry` is loaded at the first request.
 */
import { present } from '#foundation/base'
import { servePlainHttp } from '#foundation/io'
import type { HttpServer } from '#foundation/io'
import type { ListenerTls } from '#kafka/security'
import type { TopicCreator } from '#broker/controller'
import { AppendAtEndClient } from '#broker/partition-leader'
import type { LeadingNode } from '#broker/partition-leader'
import type { Registry } from '#broker/registry'
import { httpAddress } from './config/node-config.ts'
import { hostRules, localUrlOf, usersOf } from './http-port.ts'
import { loginDemands } from './login-demands.ts'
import type { NodeCore } from './node-core.ts'
import { connectTo } from './start-broker.ts'
import { storeSetting } from './store-setting.ts'

export interface RegistryPort {
  readonly url: string
  /** Loads the module at the first call. Resolves once the broker serves. */
  readonly open: () => Promise<Registry>
}

/** Only binds the port, so that a taken one stops the start early. */
export async function openRegistryPort(
  core: NodeCore,
  controller: TopicCreator,
  serving: Promise<void>,
): Promise<RegistryPort | null> {
  const { io, config, security, teardown } = core
  const address = httpAddress(config.settings, 'schema.registry.listener')
  if (address === null || !config.isBroker) return null
  const tls = address.isTls ? await security.tls.serve('HTTP') : null

  let loading: Promise<Registry> | undefined
  const stopping = new AbortController()
  const open = (): Promise<Registry> =>
    (loading ??= serving.then(() => load(core, controller, server, tls, stopping.signal)))
  const serve = io.servePlainHttp ?? servePlainHttp
  const server: HttpServer = await serve({ ...address, tls }, async () => (await open()).serve)
  core.metadata.showBoundPort('schema.registry.listener', server.port)
  teardown.push(() => {
    stopping.abort()
    return server.close()
  })
  return { url: localUrlOf(server, address.isTls), open }
}

async function load(
  core: NodeCore,
  controller: TopicCreator,
  server: HttpServer,
  tls: ListenerTls | null,
  stopping: AbortSignal,
): Promise<Registry> {
  const { io, config, identity, metadata, membership, policies, authorizer } = core
  const { settings } = config
  const module = await import('#broker/registry')
  const node: LeadingNode = {
    io,
    nodeId: identity.nodeId,
    partitions: present(membership.partitions, 'A broker that serves has partitions'),
    image: () => metadata.image,
    brokerSettings: () => metadata.settings,
  }
  const leader = new AppendAtEndClient(node, (id) => connectTo(core, id, 'registry'))
  stopping.addEventListener('abort', () => leader.close())
  return new module.Registry({
    io,
    stopping,
    cluster: {
      id: identity.clusterId,
      leader,
      image: () => metadata.image,
      settings: () => metadata.settings,
      flushesBeforeAck: (topic, partition) =>
        policies.of(metadata.image, metadata.settings, topic, partition).log.flushBeforeAck,
      createTopic: (name, configs) => {
        const mayRefuseConfigs = 'flush.before.ack' in configs
        return controller.ensureTopic(name, { configs, mayRefuseConfigs })
      },
      storeSetting: (...setting) => storeSetting(controller, String(identity.nodeId), ...setting),
    },
    door: {
      ...hostRules(core, server),
      users: usersOf(core, tls),
      authorizer,
      isSecured: () => authorizer !== null || loginDemands(core).includes(true),
      allowsAnonymous: settings.get('schema.registry.allow.anonymous'),
      failureDelayMs: settings.get('connection.failed.authentication.delay.ms'),
    },
  })
}

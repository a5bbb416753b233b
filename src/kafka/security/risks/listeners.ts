/** Finds security risks in the settings of a node's listeners, such as passwords sent without TLS. */
import { isLoopback } from '#foundation/io'
import type { BrokerSettings, Listener } from '#kafka/metadata'
import { hasAuthorizer } from '../acls/settings.ts'
import { usesSasl } from '../sasl/listener-settings.ts'
import { usesTls } from '../tls/settings.ts'
import { withEvidence } from './risk.ts'
import type { Risk } from './risk.ts'

/** With these mechanisms, the client sends its password or token as it is. */
const READABLE = ['PLAIN', 'OAUTHBEARER']
/** What a properties file leaves of `[\s]`, `=\s*` or `(\w+)`, if the backslash is not doubled. */
const LOST_BACKSLASH = /\[[sdw]\]|(?<=[=,(])[sdw][*+?]/

export function listenerRisks(listeners: readonly Listener[], settings: BrokerSettings): Risk[] {
  const exposed = listeners.filter(({ host }) => !isLoopback(host))
  const unencrypted = exposed.filter(({ securityProtocol }) => !usesTls(securityProtocol))
  const secured = exposed.filter(({ securityProtocol }) => securityProtocol !== 'PLAINTEXT')
  const readableLogins = (listener: Listener): string[] =>
    settings
      .getForListener(listener.name, 'sasl.enabled.mechanisms')
      .filter((mechanism) => READABLE.includes(mechanism))
      .map((mechanism) => `${describe(listener)} offers ${mechanism}`)
  const lostBackslash = ({ name }: Listener): string[] => {
    const found = LOST_BACKSLASH.exec(settings.getForListener(name, 'ssl.principal.mapping.rules'))
    return found === null ? [] : [`${name} has ${found[0]}`]
  }
  return withEvidence(
    {
      check: 'plaintext-listener',
      // A cluster without any security may be in a private network on purpose.
      severity: hasAuthorizer(settings) || secured.length > 0 ? 'warning' : 'note',
      problem:
        'A listener beyond loopback has no TLS, so others on the network can read and change its traffic',
      evidence: unencrypted.map(describe),
      advice:
        "Give it SASL_SSL or SSL in listener.security.protocol.map ('highwater secure --init' makes the files), or bind it to 127.0.0.1 in listeners",
    },
    {
      check: 'plain-without-tls',
      severity: 'warning',
      problem: 'Passwords or tokens cross the network unencrypted',
      evidence: unencrypted.filter((it) => usesSasl(it.securityProtocol)).flatMap(readableLogins),
      advice:
        'Give the listener SASL_SSL in listener.security.protocol.map, or offer only SCRAM in sasl.enabled.mechanisms',
    },
    {
      check: 'no-authorizer',
      severity: 'note',
      problem: 'There is no authorizer, so every client that gets in may do everything',
      evidence: hasAuthorizer(settings) ? [] : secured.map(describe),
      advice: 'Set authorizer.class.name and super.users on every node',
    },
    {
      check: 'mapping-rule-backslash',
      severity: 'warning',
      problem:
        'A mapping rule seems to have lost a backslash, so it may cut letters from user names',
      evidence: listeners.filter((it) => it.securityProtocol === 'SSL').flatMap(lostBackslash),
      advice: 'In a properties file, write each backslash of ssl.principal.mapping.rules twice',
    },
  )
}

function describe({ name, host, port, securityProtocol }: Listener): string {
  return `${name} (${securityProtocol}) on port ${port} of ${host || 'all addresses'}`
}

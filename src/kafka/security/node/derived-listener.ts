/**
 * Keeps the TLS and SASL settings of a derived controller listener in step with the inter-broker
 * listener, and checks whether it is less secure than that listener.
 *
 * `cluster.join` derives the controller listener from the inter-broker listener (`model` in the
 * code). The configuration code copies the static keys; this file copies the dynamic ones.
 */
import { configSources, listenerPrefix } from '#kafka/metadata'
import type { BrokerSettings, Listener } from '#kafka/metadata'
import { usesSasl } from '../sasl/index.ts'
import { usesTls } from '../tls/index.ts'

type Named = Pick<Listener, 'name' | 'securityProtocol'>

export interface DerivedListener extends Named {
  readonly model: Named
}

const CLIENT_AUTH = 'ssl.client.auth'

/** False if anybody who reaches the listener gets in. */
export function demandsLogin(listener: Named, settings: BrokerSettings): boolean {
  return usesSasl(listener.securityProtocol) || demandsCertificate(listener, settings)
}

function demandsCertificate({ name, securityProtocol }: Named, settings: BrokerSettings): boolean {
  const isRead = securityProtocol === 'SSL' || settings.isSetForListener(name, CLIENT_AUTH)
  const value = settings.lookup(name)(CLIENT_AUTH)?.trim().toLowerCase()
  return usesTls(securityProtocol) && isRead && value === 'required'
}

/** True if the listener lacks its model's encryption, or has no login in place of its SASL. */
export function hasWeakerProtocol(derived: DerivedListener, settings: BrokerSettings): boolean {
  const ofModel = derived.model.securityProtocol
  if (usesTls(ofModel) && !usesTls(derived.securityProtocol)) return true
  return usesSasl(ofModel) && !demandsLogin(derived, settings)
}

/**
 * Gives the derived listener the current values of its model. A key keeps a value of its own, such
 * as separate users for controllers, but none turns client certificates off.
 */
export function withInherited(
  derived: DerivedListener | null,
  settings: BrokerSettings,
): BrokerSettings {
  if (derived === null) return settings
  const { model } = derived
  const [from, to] = [listenerPrefix(model.name), listenerPrefix(derived.name)]
  // No controller listener reads dynamic SASL keys that have its own prefix.
  const unread = [...settings.names()].filter((key) => key.startsWith(to) && key.includes('.sasl.'))
  const given = settings.withChanges(new Map(unread.map((key) => [key, null])))
  const changes = new Map<string, string>()
  for (const key of given.names()) {
    if (!key.startsWith(from)) continue
    const ownKey = to + key.slice(from.length)
    const texts = given.textsOf(key)
    const inFile = texts.find(({ source }) => source === configSources.STATIC_BROKER_CONFIG)
    if (texts[0] && given.textsOf(ownKey)[0]?.text === inFile?.text)
      changes.set(ownKey, texts[0].text)
  }
  const replacesSasl = usesSasl(model.securityProtocol) && !usesSasl(derived.securityProtocol)
  if (replacesSasl || demandsCertificate(model, settings)) changes.set(to + CLIENT_AUTH, 'required')
  return given.withChanges(changes)
}

/** Turns a library's `tls`, `sasl` and `properties` options into the client's security settings. */
import type { nodeClientIo } from '#foundation/io'
import type { ClientSecurity } from '#kafka/rpc'
import { readClientSecurity } from '#kafka/security'
import type { ConnectionOptions } from './types.ts'

/** Refuses a setting without effect: its user may believe that the connection is protected. */
export function securityOf(
  action: string,
  { tls = false, sasl, properties }: ConnectionOptions,
  io: ReturnType<typeof nodeClientIo>,
): ClientSecurity {
  const { ca, cert, key } = typeof tls === 'object' ? tls : {}
  const settings: Record<string, string | undefined> = {
    'security.protocol': `${sasl ? 'SASL_' : ''}${tls ? 'SSL' : 'PLAINTEXT'}`,
    'ssl.ca.pem': textOf(ca),
    'ssl.certificate.pem': textOf(cert),
    'ssl.key.pem': textOf(key),
    'sasl.mechanism': sasl?.mechanism,
    'sasl.username': sasl?.username,
    'sasl.password': sasl?.password,
    ...properties,
  }
  const unread = new Set(Object.keys(settings).filter((name) => settings[name] !== undefined))
  const security = readClientSecurity((name) => {
    unread.delete(name)
    return settings[name]
  }, io)
  const [ignored] = tls && !security.tls ? ['the option tls'] : unread
  if (ignored === undefined) return security
  throw new Error(
    `Cannot ${action} with ${ignored}: it has no effect with security.protocol=${settings['security.protocol']} and the other settings`,
  )
}

function textOf(pem: string | Uint8Array | undefined): string | undefined {
  return pem && Buffer.from(pem).toString()
}

/**
 * Tells a client why its certificate is refused. OpenSSL would send that alert itself, but Node lets
 * it accept every certificate, judges only after the handshake, and has no call that sends an alert.
 * Without an alert, clients take the closed connection for an outage and retry until they time out.
 *
 * So this writes the alert's record to the TCP socket. It must happen in the `secureConnection`
 * event, and the TLS socket must be destroyed there: OpenSSL's last handshake messages are then
 * still in Node's buffer, and never leave it. Node does not promise that, so this is a private hook.
 */
import type { CipherGCM } from 'node:crypto'
import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { allowsPrivateHooks } from '#foundation/base'

export const canSendAlerts = allowsPrivateHooks()

/** RFC 8446, section 6. */
export const ALERTS = {
  handshakeFailure: 40,
  badCertificate: 42,
  unsupportedCertificate: 43,
  certificateExpired: 45,
  unknownCa: 48,
  certificateRequired: 116,
} as const

const FATAL = 2
const ALERT_RECORD = 21
const ENCRYPTED_RECORD = 23
const IV_BYTES = 12
const TAG_BYTES = 16
/** The suites of TLS 1.3 that are on by default. With another one, the client gets no alert. */
const SUITES: Readonly<Record<string, { cipher: string; keyBytes: number; hash: string }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', keyBytes: 16, hash: 'sha256' },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', keyBytes: 32, hash: 'sha384' },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', keyBytes: 32, hash: 'sha256' },
}

/** What {@link sendAlert} needs of a handshake. */
export interface AlertChannel {
  /** The socket below the TLS socket. */
  readonly raw: Duplex
  /** The server's first traffic secret, with which TLS 1.3 encrypts an alert. */
  secret: Buffer | null
}

/** Takes a line of the server's `keylog` event. */
export function noteSecret(channel: AlertChannel, line: Buffer): void {
  const [label, , hex = ''] = line.toString().trim().split(' ')
  if (label === 'SERVER_TRAFFIC_SECRET_0') channel.secret = Buffer.from(hex, 'hex')
}

export function sendAlert(socket: TLSSocket, { raw, secret }: AlertChannel, alert: number): void {
  if (!canSendAlerts || socket.destroyed || !raw.writable) return
  // A client of TLS 1.2 has not got the server's ChangeCipherSpec, so it still reads plain records.
  if (socket.getProtocol() === 'TLSv1.2')
    return void raw.write(Buffer.of(...headerOf(ALERT_RECORD, 2), FATAL, alert))
  const suite = SUITES[socket.getCipher().standardName]
  if (suite === undefined || secret === null) return
  const key = expandLabel(suite.hash, secret, 'key', suite.keyBytes)
  // The first record under a key has the number 0, so its nonce is the IV itself (RFC 8446, 5.3).
  const nonce = expandLabel(suite.hash, secret, 'iv', IV_BYTES)
  const content = Buffer.of(FATAL, alert, ALERT_RECORD)
  const header = headerOf(ENCRYPTED_RECORD, content.length + TAG_BYTES)
  const { createCipheriv } = process.getBuiltinModule('node:crypto')
  const cipher = (createCipheriv(suite.cipher, key, nonce) as CipherGCM).setAAD(header)
  raw.write(Buffer.concat([header, cipher.update(content), cipher.final(), cipher.getAuthTag()]))
}

/** Records of both versions carry the version number of TLS 1.2. */
function headerOf(type: number, sizeBytes: number): Buffer {
  return Buffer.of(type, 3, 3, 0, sizeBytes)
}

/** HKDF-Expand-Label (RFC 8446, 7.1) without a context, for at most one block of the hash. */
function expandLabel(hash: string, secret: Buffer, label: string, sizeBytes: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`)
  const firstBlock = Buffer.of(0, sizeBytes, name.length, ...name, 0, 1)
  const { createHmac } = process.getBuiltinModule('node:crypto')
  return createHmac(hash, secret).update(firstBlock).digest().subarray(0, sizeBytes)
}

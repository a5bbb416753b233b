import { bool, list, password, text } from '../definition.ts'

const BROKER = 'per-broker'

/** Certificates, keys and ciphers of TLS listeners. */
export const sslConfigs = {
  'ssl.keystore.location': text(null, {
    update: BROKER,
    doc: 'File with the certificate and the private key of this node.',
  }),
  'ssl.keystore.type': text('JKS', {
    update: BROKER,
    doc: 'Format of the key store, e.g. PEM, PKCS12 or JKS.',
  }),
  'ssl.keystore.password': password({
    update: BROKER,
    doc: 'Password of the key store.',
  }),
  'ssl.keystore.key': password({
    update: BROKER,
    doc: 'The private key itself, in PEM.',
  }),
  'ssl.keystore.certificate.chain': password({
    update: BROKER,
    doc: 'The certificates of this node themselves, in PEM.',
  }),
  'ssl.key.password': password({
    update: BROKER,
    doc: 'Password of the private key.',
  }),
  'ssl.truststore.location': text(null, {
    update: BROKER,
    doc: 'File with the certificates that this node trusts.',
  }),
  'ssl.truststore.type': text('JKS', {
    update: BROKER,
    doc: 'Format of the trust store, e.g. PEM, PKCS12 or JKS.',
  }),
  'ssl.truststore.password': password({
    update: BROKER,
    doc: 'Password of the trust store.',
  }),
  'ssl.truststore.certificates': password({
    update: BROKER,
    doc: 'The trusted certificates themselves, in PEM.',
  }),
  'ssl.client.auth': text('none', {
    oneOf: ['required', 'requested', 'none'],
    update: BROKER,
    doc: 'Whether client certificates are required, optional (requested) or not used (none).',
  }),
  'ssl.enabled.protocols': list(['TLSv1.2', 'TLSv1.3'], {
    update: BROKER,
    doc: 'Versions of TLS that are offered.',
  }),
  'ssl.protocol': text('TLSv1.3', {
    update: BROKER,
    doc: 'Newest version of TLS for connections to other nodes.',
  }),
  'ssl.cipher.suites': list([], {
    update: BROKER,
    doc: 'Ciphers that are offered; empty leaves it to the TLS library.',
  }),
  'ssl.endpoint.identification.algorithm': text('https', {
    importance: 'LOW',
    update: BROKER,
    doc: 'How the host name of a server is verified against its certificate; empty disables the check.',
  }),
  'ssl.principal.mapping.rules': text('DEFAULT', {
    importance: 'LOW',
    doc: 'Rules that turn the name in a client certificate into a principal.',
  }),
  'ssl.provider': text(null, {
    update: BROKER,
    doc: 'A setting of Java. A TLS listener accepts only SunJSSE.',
  }),
  'ssl.keymanager.algorithm': text('SunX509', {
    update: BROKER,
    doc: 'A setting of Java. A TLS listener accepts only SunX509, NewSunX509 and PKIX.',
  }),
  'ssl.trustmanager.algorithm': text('PKIX', {
    update: BROKER,
    doc: 'A setting of Java. A TLS listener accepts only SunX509 and PKIX.',
  }),
  'ssl.secure.random.implementation': text(null, {
    importance: 'LOW',
    update: BROKER,
    doc: 'A setting of Java: the source of random numbers for TLS.',
  }),
  'ssl.allow.dn.changes': bool(false, {
    importance: 'LOW',
    doc: 'Lets a new certificate carry another distinguished name.',
  }),
  'ssl.allow.san.changes': bool(false, {
    importance: 'LOW',
    doc: 'Lets a new certificate leave alternative names out.',
  }),
}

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
    doc: 'JKS, PKCS12 or PEM. The content of the file decides how it is read; with PEM, ssl.keystore.password is refused.',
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
    doc: 'File with the certificates that this node trusts. Without a trust store it trusts the public CAs, and cannot ask clients for certificates.',
  }),
  'ssl.truststore.type': text('JKS', {
    update: BROKER,
    doc: 'JKS, PKCS12 or PEM. The content of the file decides how it is read; with PEM, ssl.truststore.password is refused.',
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
    doc: 'Whether client certificates are required, optional (requested) or not used (none). A SASL_SSL listener reads it only with its prefix.',
  }),
  'ssl.enabled.protocols': list(['TLSv1.2', 'TLSv1.3'], {
    update: BROKER,
    doc: 'Versions of TLS that are offered: TLSv1.2, TLSv1.3 or both. Older ones may be listed too, but are never offered.',
  }),
  'ssl.protocol': text('TLSv1.3', {
    update: BROKER,
    doc: 'TLSv1.2 keeps the connections that this node opens to that version. TLSv1.3, TLS and SSL leave the choice to ssl.enabled.protocols.',
  }),
  'ssl.cipher.suites': list([], {
    update: BROKER,
    doc: 'Cipher suites that are offered, by the names of Java or OpenSSL; empty means those of Node.js. A version of TLS without a suite in the list is off.',
  }),
  'ssl.endpoint.identification.algorithm': text('https', {
    importance: 'LOW',
    update: BROKER,
    doc: 'With https, this node checks that the certificate of a node to which it connects has that host name; empty or none checks only the CA.',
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
    doc: 'Lets a certificate that replaces another while the node runs carry another distinguished name.',
  }),
  'ssl.allow.san.changes': bool(false, {
    importance: 'LOW',
    doc: 'Lets a certificate that replaces another while the node runs leave alternative names out.',
  }),
}

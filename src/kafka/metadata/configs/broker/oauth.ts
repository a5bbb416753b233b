import { bool, className, int, list, long, password, text } from '../definition.ts'

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer'

/** How a node checks OAUTHBEARER tokens, and how it gets its own. */
export const oauthConfigs = {
  'sasl.oauthbearer.jwks.endpoint.url': text(null, {
    doc: "The file:, https: or http: URL of the identity provider's public keys.",
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long(3_600_000, {
    importance: 'LOW',
    doc: 'Age by which the public keys have been loaded again from an http: or https: URL.',
  }),
  'sasl.oauthbearer.expected.issuer': text(null, {
    importance: 'HIGH',
    doc: 'If set, the iss claim of a token must equal it.',
  }),
  'sasl.oauthbearer.expected.audience': list([], {
    importance: 'HIGH',
    doc: 'If set, the aud claim of a token must contain one of these. If not, a token must have no aud claim.',
  }),
  'sasl.oauthbearer.allow.unverified.audience': bool(false, {
    doc: 'Accepts a token for any audience while sasl.oauthbearer.expected.audience is not set.',
  }),
  'sasl.oauthbearer.allow.unverified.issuer': bool(false, {
    doc: 'Turns off the warning that sasl.oauthbearer.expected.issuer is not set.',
  }),
  'sasl.oauthbearer.sub.claim.name': text('sub', {
    importance: 'LOW',
    doc: 'The claim that holds the user name.',
  }),
  'sasl.oauthbearer.clock.skew.seconds': int(30, {
    importance: 'LOW',
    doc: "How far the identity provider's clock may differ from the node's.",
  }),
  'sasl.oauthbearer.jwt.validator.class': className(`${PACKAGE}.DefaultJwtValidator`, {
    doc: "Only Apache Kafka's DefaultJwtValidator and BrokerJwtValidator are accepted. With either, the node checks the signature and the claims of a token.",
  }),
  'sasl.oauthbearer.token.endpoint.url': text(null, {
    doc: 'Where the node gets its own token: a token endpoint, or a file: URL.',
  }),
  'sasl.oauthbearer.client.credentials.client.id': text(null, {
    doc: "The node's client id at the token endpoint.",
  }),
  'sasl.oauthbearer.client.credentials.client.secret': password({
    doc: "The node's client secret at the token endpoint.",
  }),
  'sasl.oauthbearer.scope': text(null, {
    doc: 'The scope that the node asks the token endpoint for.',
  }),
  'sasl.oauthbearer.header.urlencode': bool(false, {
    importance: 'LOW',
    doc: 'URL-encodes the client id and secret for the token endpoint.',
  }),
  'sasl.oauthbearer.jwt.retriever.class': className(`${PACKAGE}.DefaultJwtRetriever`, {
    doc: "Only Apache Kafka's retrievers for client credentials and files, and the default, are accepted. The URL of the token endpoint decides how the node gets its token.",
  }),
}

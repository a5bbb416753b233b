import { bool, className, int, list, password, short, text } from '../definition.ts'

const BROKER = 'per-broker'

/** Who clients are (SASL) and what they may do. */
export const securityConfigs = {
  'authorizer.class.name': text('', {
    importance: 'LOW',
    doc: 'Switches access control on, with the ACLs in the metadata log. Only a class named StandardAuthorizer is accepted, in any package.',
  }),
  'super.users': text('', {
    doc: 'Principals that may do everything, as type:name, separated by semicolons.',
  }),
  'allow.everyone.if.no.acl.found': bool(false, {
    doc: 'Allows all access to resources that have no ACL.',
  }),
  'principal.builder.class': className(
    'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder',
    {
      update: BROKER,
      doc: 'A node with an authorizer, TLS or SASL accepts only the default, which names a client by its login or certificate.',
    },
  ),
  'sasl.enabled.mechanisms': list(['GSSAPI'], {
    update: BROKER,
    doc: 'Mechanisms that a SASL listener offers: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. Such a listener needs this key, because it refuses the default.',
  }),
  'sasl.mechanism.inter.broker.protocol': text('GSSAPI', {
    update: BROKER,
    doc: 'Mechanism with which a broker logs in to other brokers on a SASL listener. It must be in sasl.enabled.mechanisms; the default is refused there.',
  }),
  'sasl.mechanism.controller.protocol': text('GSSAPI', {
    importance: 'HIGH',
    doc: 'Mechanism with which a node logs in to controllers on a SASL listener. The default is refused there, and on a controller so is SCRAM.',
  }),
  'sasl.jaas.config': password({
    update: BROKER,
    doc: 'The JAAS entry with the PLAIN users of a listener and the login of the node itself. A node reads it only with the prefix of a listener and a mechanism.',
  }),
  'sasl.server.callback.handler.class': className(null, {
    doc: "A SASL listener accepts only Apache Kafka's own handlers for PLAIN, SCRAM and OAUTHBEARER, whose work is built in.",
  }),
  'sasl.client.callback.handler.class': className(null, {
    doc: "A node that logs in to others accepts only Apache Kafka's own handlers, whose work is built in.",
  }),
  'sasl.login.callback.handler.class': className(null, {
    doc: "A node that logs in to others accepts only Apache Kafka's OAuthBearerLoginCallbackHandler, whose work is built in.",
  }),
  'sasl.login.class': className(null, {
    doc: "A node that logs in to others accepts only Apache Kafka's DefaultLogin and OAuthBearerRefreshingLogin, whose work is built in.",
  }),
  'sasl.login.refresh.buffer.seconds': short(300, {
    update: BROKER,
    doc: 'How long before its expiry a credential is renewed at the latest.',
  }),
  'sasl.login.refresh.min.period.seconds': short(60, {
    update: BROKER,
    doc: 'Shortest time between two renewals of a credential.',
  }),
  'sasl.server.max.receive.size': int(524_288, {
    doc: 'Size of the largest message during SASL authentication.',
  }),
}

#!/usr/bin/env node
// highwater-health [ready|live|in-sync]: exits with 0 if that route of this container's node answers 200.
const [route = 'ready'] = process.argv.slice(2)
const { HIGHWATER_HTTP_LISTENER, KAFKA_HTTP_LISTENER, KAFKA_CFG_HTTP_LISTENER } = process.env
const listener =
  HIGHWATER_HTTP_LISTENER ?? KAFKA_HTTP_LISTENER ?? KAFKA_CFG_HTTP_LISTENER ?? ':9644'

function fail(reason) {
  console.error(`Cannot ask /health/${route}: ${reason}`)
  process.exit(1)
}

const [, scheme = 'http', bound, port] =
  /^(?:(https?):\/\/)?(.*):(\d+)$/.exec(listener.trim()) ??
  fail('http.listener is off, so this container needs a health check of its own')
const host = { '': '127.0.0.1', '0.0.0.0': '127.0.0.1', '[::]': '[::1]' }[bound] ?? bound

// The certificate is for the node's public name, and nothing secret is sent.
const options = { agent: false, rejectUnauthorized: false }
process
  .getBuiltinModule(scheme)
  .get(`${scheme}://${host}:${port}/health/${route}`, options, (response) => {
    process.exitCode = response.statusCode === 200 ? 0 : 1
    response.pipe(process.stdout)
  })
  .on('error', (error) => fail(error.message))

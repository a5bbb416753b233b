/** The wallet's HTTP interface. Put your own login in front of it. */
import type { FastifyInstance } from 'fastify'
import { LogError, TransactionError } from 'highwater/log'
import { deposit, forget, openAccount, payOut, transfer } from './ledger.ts'
import type { Wallet } from './ledger.ts'

const NAME = { type: 'string', pattern: '^[\\w-]{1,64}$' }
// PostgreSQL cannot store a NUL, and such a row would hold up the projection.
const OWNER = { type: 'string', pattern: '^\\P{C}{1,200}$' }
const PAYMENT = { id: NAME, account: NAME, cents: { type: 'integer', minimum: 1, maximum: 1e12 } }
const STATUS = { REFUSED: 422, ID_REUSED: 409, ANSWER_ERASED: 410, STORE_FULL: 503 }

export function addRoutes(app: FastifyInstance, wallet: Wallet): void {
  function post(
    path: string,
    properties: object,
    handle: (wallet: Wallet, body: never) => unknown,
  ) {
    const body = { type: 'object', properties, required: Object.keys(properties) }
    app.post(path, { schema: { body } }, (request) => handle(wallet, request.body as never))
  }
  post('/accounts', { id: NAME, account: NAME, owner: OWNER }, openAccount)
  post('/deposits', PAYMENT, deposit)
  post('/transfers', { ...PAYMENT, to: NAME }, transfer)
  post('/payouts', PAYMENT, payOut)
  post('/forget', { account: NAME }, forget)

  // `payouts` lists those that wait for the bank. Pass the last key as `after` for the next page.
  for (const table of ['accounts', 'payouts', 'declined'] as const)
    app.get<{ Querystring: { after?: string } }>(`/${table}`, ({ query: { after } }) =>
      wallet.sync().then(() => wallet.read((view) => view.list(table, { after, limit: 100 }))),
    )
  // After a failure of its disk, only a restart opens the store again.
  let failure: LogError | undefined
  app.get('/health', () => failure ?? wallet.sync().then(() => wallet.stats()))

  app.setErrorHandler((error, _, reply) => {
    if (error instanceof TransactionError)
      return reply.code(STATUS[error.code]).send({ code: error.code, message: error.message })
    if (error instanceof LogError && error.code === 'FAILED') failure = error
    // It may be stored. The client finds out by sending it again.
    if (error instanceof LogError) reply.code(503)
    throw error
  })
}

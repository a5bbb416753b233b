/** A projection: the table `balances` in PostgreSQL, for reports and queries. */
import { setTimeout as sleep } from 'node:timers/promises'
import { LogError } from 'highwater/log'
import type { StoredTransaction, Subscription } from 'highwater/log'
import { Client } from 'pg'
import type { Account, Tables, Wallet } from './ledger.ts'

/** Runs until the signal fires. After any failure it goes on from the position in the database. */
export async function projectBalances(
  wallet: Wallet,
  connectionString: string,
  signal: AbortSignal,
  report: (error: unknown) => void,
): Promise<void> {
  while (!signal.aborted) {
    const db = new Client({ connectionString, keepAlive: true }).on('error', report)
    const ended = new Promise<void>((resolve) => db.on('end', resolve))
    const end = () => void db.end()
    signal.addEventListener('abort', end)
    try {
      await Promise.race([db.connect(), ended])
      // One instance writes, and the others wait here until its connection ends.
      await db.query("SELECT pg_advisory_lock(hashtext('balances'))")
      const subscription = await subscribe(wallet, db)
      await ended
      await subscription.close()
    } catch (error) {
      if (!signal.aborted) report(error)
    }
    signal.removeEventListener('abort', end)
    end()
    if (!signal.aborted) await sleep(1000)
  }
}

async function subscribe(wallet: Wallet, db: Client): Promise<Subscription> {
  await db.query(`
    CREATE TABLE IF NOT EXISTS balances (account text PRIMARY KEY, owner text, cents bigint NOT NULL);
    CREATE TABLE IF NOT EXISTS balances_position (position text NOT NULL)`)
  const from = (after: string) =>
    wallet.subscribe('balances', (stored) => apply(db, stored), { after })
  const { rows } = await db.query('SELECT position FROM balances_position')
  try {
    return await from(rows[0]?.['position'] ?? '')
  } catch (error) {
    // The database is new or too old, or the store was restored.
    if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
  }
  return from(await rebuild(wallet, db))
}

/** Resolves with the position of the new rows. */
async function rebuild(wallet: Wallet, db: Client): Promise<string> {
  await wallet.sync()
  const { rows, position } = wallet.read((view) => ({
    rows: view.list('accounts'),
    position: view.position,
  }))
  await db.query('BEGIN; DELETE FROM balances; DELETE FROM balances_position')
  for (const { key, value } of rows) await write(db, key, value)
  await db.query('INSERT INTO balances_position VALUES ($1)', [position])
  await db.query('COMMIT')
  return position
}

async function apply(db: Client, { writes, previous, position }: StoredTransaction<Tables>) {
  try {
    await db.query('BEGIN')
    const moved = await db.query('UPDATE balances_position SET position = $1 WHERE position = $2', [
      position,
      previous,
    ])
    if (moved.rowCount !== 1) throw new Error('The database is at another position')
    for (const { table, key, value } of writes)
      if (table === 'accounts') await write(db, key, value)
    await db.query('COMMIT')
  } catch (error) {
    // That rolls back, and ends the subscription.
    void db.end()
    throw error
  }
}

function write(db: Client, key: string, account: Account | undefined) {
  if (!account) return db.query('DELETE FROM balances WHERE account = $1', [key])
  return db.query(
    'INSERT INTO balances VALUES ($1, $2, $3) ON CONFLICT (account) DO UPDATE SET owner = $2, cents = $3',
    [key, account.owner, account.cents],
  )
}

/** What the wallet uses of node-postgres, which a checkout does not install. A project takes `@types/pg`. */
declare module 'pg' {
  export class Client {
    constructor(options: { connectionString: string; keepAlive: boolean })
    on(event: 'error', listener: (error: Error) => void): this
    on(event: 'end', listener: () => void): this
    connect(): Promise<unknown>
    query(
      text: string,
      values?: unknown[],
    ): Promise<{ rows: Record<string, string>[]; rowCount: number | null }>
    end(): Promise<void>
  }
}

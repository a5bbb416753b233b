import { KafkaError, isRetriable } from '#client'

/** If the cluster refuses the request or does not answer, notes why and returns null. */
export async function attempt<T>(
  what: string,
  unknown: string[],
  question: () => Promise<T>,
): Promise<T | null> {
  try {
    return await question()
  } catch (error) {
    const isTold = error instanceof KafkaError || isRetriable(error) || isUnsupported(error)
    if (!isTold) throw error
    unknown.push(`${what}: ${(error as Error).message}`)
    return null
  }
}

function isUnsupported(error: unknown): boolean {
  return error instanceof Error && error.name === 'RpcError'
}

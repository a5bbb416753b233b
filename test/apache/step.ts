/** One part of a test whose parts only make sense in order. A failure names the part. */
export async function step<T>(name: string, body: () => Promise<T> | T): Promise<T> {
  try {
    return await body()
  } catch (cause) {
    throw new Error(name, { cause })
  }
}

/** A monotonic time that all processes of one machine share. */
export function machineMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000
}

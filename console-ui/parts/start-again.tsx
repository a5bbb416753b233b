import { session } from '../state/live.ts'
import { useStore } from '../state/store.ts'

/** The command that starts a killed node again. Nothing unless the cluster runs by `start --nodes`. */
export function StartAgain({ nodes }: { nodes: readonly number[] }) {
  const command = useStore(session)?.startAgain
  return (
    <>
      {command &&
        nodes.map((node) => (
          <p>
            To start node {node} again:{' '}
            <code>
              {command} {node}
            </code>
          </p>
        ))}
    </>
  )
}

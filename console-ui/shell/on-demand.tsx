import type { ComponentType } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { Loaded } from '../parts/text.tsx'
import type { Live } from '../state/live.ts'

/** A panel whose code is not part of the first page. */
export function onDemand(title: string, load: () => Promise<ComponentType>): ComponentType {
  return function OnDemand() {
    const [live, setLive] = useState<Live<ComponentType>>({})
    useLayoutEffect(() => {
      load().then(
        (value) => setLive({ value }),
        () => setLive({ error: 'Cannot load this panel: reload the page' }),
      )
    }, [])
    return (
      <Loaded live={live} title={title}>
        {(Panel) => <Panel />}
      </Loaded>
    )
  }
}

import { render } from 'preact'
import { App } from './shell/app.tsx'
import { ignoreRepeats } from './shell/repeats.ts'
import { showHiddenCharacters } from './state/visible-text.ts'

showHiddenCharacters()
ignoreRepeats()
render(<App />, document.querySelector('#app') as Element)

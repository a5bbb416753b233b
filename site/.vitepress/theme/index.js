import DefaultTheme from 'vitepress/theme'

import MermaidDiagram from './MermaidDiagram.vue'
// oxlint-disable-next-line import/no-unassigned-import -- Vite takes styles this way.
import './style.css'

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => void app.component('MermaidDiagram', MermaidDiagram),
}

<script>
import mermaidUrl from '@mermaid-js/tiny/dist/mermaid.tiny.js?url'

let loading
let drawnCount = 0

/** Only a page with a diagram loads Mermaid's 3 MB. */
async function draw(source, theme) {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script')
    script.addEventListener('load', resolve)
    script.addEventListener('error', reject)
    script.src = mermaidUrl
    document.head.append(script)
  })
  await loading
  window.mermaid.initialize({ startOnLoad: false, theme })
  return (await window.mermaid.render(`diagram-${drawnCount++}`, source)).svg
}
</script>

<script setup>
import { useData } from 'vitepress'
import { onMounted, ref, watchEffect } from 'vue'

const props = defineProps({ source: String })
const { isDark } = useData()
const svg = ref('')

onMounted(() =>
  watchEffect(async () => {
    svg.value = await draw(decodeURIComponent(props.source), isDark.value ? 'dark' : 'neutral')
  }),
)
</script>

<template>
  <div class="diagram" tabindex="0" v-html="svg" />
</template>

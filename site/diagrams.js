/** Draws the diagrams of the page that is shown. Only a page that has one loads Mermaid. */
import { useDark, useLocation, withBase } from '@rspress/core/runtime'
import { useEffect } from 'react'

let loading

function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script')
    script.src = withBase('/mermaid.js')
    script.onload = () => resolve(globalThis.mermaid)
    script.onerror = reject
    document.head.append(script)
  })
  return loading
}

async function draw(isDark) {
  const places = document.querySelectorAll('[data-diagram]')
  if (places.length === 0) return
  const mermaid = await loadMermaid()
  mermaid.initialize({ startOnLoad: false, theme: isDark ? 'dark' : 'neutral' })
  for (const [index, place] of places.entries()) {
    const { svg } = await mermaid.render(`diagram-${index}`, decodeURIComponent(place.dataset.diagram))
    place.innerHTML = svg
  }
}

export default function Diagrams() {
  const { pathname } = useLocation()
  const isDark = useDark()
  useEffect(() => void draw(isDark), [pathname, isDark])
  return null
}

import { join } from 'node:path'
import { VERSION } from '../src/version.ts'
import { REPOSITORY } from './pages.ts'
import { buildSidebar } from './sidebar.ts'
import { addBreaksToTables } from './table-breaks.ts'

export default {
  root: 'input',
  outDir: 'dist',
  title: 'mintonce',
  description: 'Short-lived database passwords and zero-downtime rotation on Kubernetes',
  logoText: `mintonce ${VERSION}`,
  llms: false,
  globalUIComponents: [join(import.meta.dirname, 'diagrams.js')],
  globalStyles: join(import.meta.dirname, 'styles.css'),
  markdown: { rehypePlugins: [() => addBreaksToTables] },
  themeConfig: {
    nav: [
      { text: 'All pages', link: '/docs/' },
      { text: 'Reference', link: '/docs/reference/' },
    ],
    sidebar: { '/': buildSidebar() },
    socialLinks: [{ icon: 'github', mode: 'link', content: REPOSITORY }],
  },
}

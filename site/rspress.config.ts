import { join } from 'node:path'
import { VERSION } from '../src/version.ts'
import { REPOSITORY } from './pages.ts'
import { buildSidebar } from './sidebar.ts'

export default {
  root: 'input',
  outDir: 'dist',
  title: 'mintonce',
  description: 'Database passwords on Kubernetes, each shown once',
  logoText: `mintonce ${VERSION}`,
  llms: false,
  globalUIComponents: [join(import.meta.dirname, 'diagrams.js')],
  themeConfig: {
    nav: [
      { text: 'All pages', link: '/docs/' },
      { text: 'Reference', link: '/docs/reference/' },
    ],
    sidebar: { '/': buildSidebar() },
    socialLinks: [{ icon: 'github', mode: 'link', content: REPOSITORY }],
  },
}

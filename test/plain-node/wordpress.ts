import { expect } from 'vitest'

export const TITLE = 'A blog that stays up'

/** Fills in the installer's form, which creates the tables. */
export async function installWordPress(site: string): Promise<void> {
  const form = new URLSearchParams({
    weblog_title: TITLE,
    user_name: 'editor',
    admin_password: 'only for this test',
    admin_password2: 'only for this test',
    admin_email: 'editor@example.org',
  })
  const installer = await fetch(`${site}/wp-admin/install.php?step=2`, { method: 'POST', body: form })
  expect(await installer.text()).toContain('WordPress has been installed')
}

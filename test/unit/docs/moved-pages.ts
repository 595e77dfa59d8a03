/** Released builds name these pages, so each stays as a link to its new place. */
export const MOVED = [
  'admission.md',
  'applied.md',
  'converting.md',
  'install-apiservice.md',
  'install-release.md',
  'keeping-in-step.md',
  'moving-to-a-login.md',
  'restore.md',
  'trust-anchor.md',
]

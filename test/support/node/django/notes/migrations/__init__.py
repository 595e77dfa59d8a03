# Django finds migrations only in a regular package.

# This release added no value.
logins: { enabled: true }
operator: { enabled: true }

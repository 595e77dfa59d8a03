apiVersion: v2
name: mariadb
version: 0.1.0
description: MariaDB on mariadb-operator, with minted passwords. See docs/mint-service/declaring-accounts.md.

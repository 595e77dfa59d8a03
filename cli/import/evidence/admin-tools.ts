/** Recognizes the clients that log in as an admin user because they need its powers. */
import type { Client } from './clients.ts'

/** Matches the images and commands of tools that need more privileges than the owner of the tables has. */
const ADMIN_TOOL =
  /exporter|backup|pg_dumpall|pg_basebackup|pg_recvlogical|pg_receivewal|debezium|pgadmin|mysqldump|mariadb-dump|mydumper|binlog|phpmyadmin|adminer/i

export const isAdminTool = ({ copies }: Client): boolean =>
  copies.some(({ container: { image, inputs } }) =>
    [image, ...inputs.filter(({ type }) => type === 'command').map(({ literal }) => literal)].some((text) =>
      ADMIN_TOOL.test(text),
    ),
  )

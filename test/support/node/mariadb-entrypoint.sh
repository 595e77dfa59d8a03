# What mariadb-operator expects of an image: it creates the data folder and sets root's password.
set -e
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --datadir=/var/lib/mysql --skip-test-db
for host in localhost %; do
  echo "GRANT ALL ON *.* TO root@'$host' IDENTIFIED BY '$MARIADB_ROOT_PASSWORD' WITH GRANT OPTION;"
done > /tmp/root.sql
exec mariadbd --datadir=/var/lib/mysql --init-file=/tmp/root.sql --skip-name-resolve "$@"

# One image for everything that needs a distribution: Node with npm and curl, nginx, PostgreSQL and MariaDB. No image is pulled, so
# `root` is a Debian made by debootstrap.
FROM scratch
COPY root /
ENV PATH=/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.utf8 \
    NODE_EXTRA_CA_CERTS=/usr/local/share/host-ca.crt
# The operators run the engines with these user ids.
RUN useradd --system --uid 26 --home /var/lib/postgresql postgres && useradd --system --uid 999 mysql \
 && mkdir /etc/postgresql-common && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update -qq \
 && DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
      curl libatomic1 nginx postgresql-15 mariadb-server-core mariadb-client-core \
 && install -d -o mysql /run/mysqld \
 && ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm \
 && rm -rf /var/cache/apt /var/lib/apt/lists /usr/lib/*/libLLVM* /usr/lib/*/libz3* /usr/lib/postgresql/15/lib/llvmjit* /usr/share/locale
# Only mariadb-operator starts this image without a command.
ENTRYPOINT ["sh", "/usr/local/bin/mariadb-entrypoint.sh"]

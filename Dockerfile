# If you build this for others, pin the digest that the tag has on that day:
# docker buildx imagetools inspect node:26-slim
ARG NODE=node:26-slim

# The bundles are the same for every architecture, so this stage needs no emulation.
FROM --platform=$BUILDPLATFORM ${NODE} AS build
WORKDIR /src
COPY package.json package-lock.json ./
# The optional packages stay: esbuild's binary is one of them. None of them needs its install script.
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY tsconfig.json tsconfig.client.json ./
COPY deploy/logins/crd.yaml deploy/logins/
COPY deploy/operator/crd.yaml deploy/operator/
COPY dev dev
COPY src src
COPY controllers controllers
COPY cli cli
RUN npm run build && mv dist/third-party third-party

# Node and the libraries that it loads, with their licences and the package records that vulnerability scanners read.
# Some releases of buildah before 1.40 would keep the platform of the stage above.
FROM --platform=$TARGETPLATFORM ${NODE} AS runtime
RUN set -e; mkdir -p /runtime/etc /runtime/var/lib/dpkg/status.d; \
    cp -L --parents /usr/local/bin/node $(ldd /usr/local/bin/node | grep -o '/[^ ]*') /etc/os-release /etc/debian_version /runtime; \
    find /usr/local -maxdepth 1 -name LICENSE -exec cp --parents {} /runtime \; ; \
    for package in libatomic1 libc6 libgcc-s1 libstdc++6; do \
      dpkg-query --status $package > /runtime/var/lib/dpkg/status.d/$package; \
      install -D -m 644 /usr/share/doc/$package/copyright /runtime/usr/share/doc/$package/copyright; \
    done; \
    echo 'nonroot:x:65532:65532::/nonexistent:/sbin/nologin' > /runtime/etc/passwd
# Source maps are read only after a crash. The code cache must come from the Node that will use it.
COPY --from=build /src/dist /runtime/app/dist
RUN node /runtime/app/dist/node.js --write-code-cache

# No shell and no package manager.
FROM scratch
COPY --from=runtime /runtime /
WORKDIR /app
# package.json only says that the bundles are modules.
COPY package.json LICENSE ./
COPY --from=build /src/third-party third-party
# With 256Mi, V8 picks a small young generation, which slows mints (docs/reference/performance.md). The minimum is set in the
# entry point, because NODE_OPTIONS does not allow that flag.
ENV PATH=/usr/local/bin NODE_ENV=production NODE_OPTIONS=--max-semi-space-size=8 PORT=8080
# glibc would raise this threshold by itself, and then keep the memory of large request bodies after they are freed.
ENV MALLOC_MMAP_THRESHOLD_=131072
EXPOSE 8080
# By number, so that the kubelet can see that it is not root.
USER 65532:65532
ENTRYPOINT ["node", "--min-semi-space-size=8", "dist/node.js"]

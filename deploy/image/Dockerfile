# From the root of the checkout:  docker build -f deploy/image/Dockerfile -t highwater .
# docs/operations/deploy.md describes the image.

# Debian with Node.js and npm, or another base that has those, bash and nc.
ARG BASE=docker.io/library/node:26-bookworm-slim

FROM ${BASE} AS build
# For a mirror of npm's registry: --build-arg NPM_CONFIG_REGISTRY
ARG NPM_CONFIG_REGISTRY
# For backup.s3.credentials=aws. To the package it is an optional peer, which npm does not install.
COPY deploy/image/aws-sdk /aws-sdk
RUN npm ci --ignore-scripts --no-audit --prefix /aws-sdk
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
# Only the command and the console are built. The optional dependencies stay: they are the native codecs.
# The manual comes along, with all that it links to, because messages point there.
# npm would also keep TypeScript, 30 MB that a dependency names as an optional peer.
RUN node_modules/.bin/tsdown --filter server --no-dts \
 && node tools/bundle-console.ts dist/console/page \
 && node tools/list-libraries.ts \
 && npm prune --ignore-scripts --omit=dev \
 && rm -rf node_modules/typescript node_modules/@typescript \
 && mkdir /highwater \
 && mv package.json LICENSE bin dist node_modules /highwater \
 && mv deploy/image/bin /highwater/image \
 && rm -r deploy/image \
 && mv README.md CHANGELOG.md SECURITY.md deploy docs examples /highwater

FROM ${BASE}
# Health checks of existing compose files call nc.
RUN command -v nc || { apt-get update \
 && apt-get install -y --no-install-recommends netcat-openbsd \
 && rm -rf /var/lib/apt/lists/*; }
COPY --from=build /aws-sdk/node_modules /opt/node_modules
COPY --from=build /highwater /opt/highwater
RUN sh /opt/highwater/image/install

ENV HIGHWATER_IMAGE_DEFAULTS=true \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kafka/bin
# The user of Apache Kafka's and Confluent's images, so that their volumes stay writable.
USER 1000:1000
VOLUME /var/lib/kafka/data
# The schema registry is off until HIGHWATER_SCHEMA_REGISTRY_LISTENER=0.0.0.0:8081.
EXPOSE 8081 9092 9644
HEALTHCHECK --interval=5s --timeout=5s --start-period=2m CMD ["highwater-health"]
ENTRYPOINT ["/opt/highwater/image/entrypoint"]
CMD ["start"]

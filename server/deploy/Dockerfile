# syntax=docker/dockerfile:1
# An image of rkv: `docker build -f server/deploy/Dockerfile -t rkv .` in the root of the sources.

FROM node:24-bookworm-slim AS build
WORKDIR /rkv
# Dependencies change rarely, so they have a layer of their own. No install scripts are needed: lmdb and resvg have
# precompiled packages for this system.
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm run build && npm prune --omit=dev --ignore-scripts --no-audit --no-fund

FROM node:24-bookworm-slim
ENV NODE_ENV=production
WORKDIR /rkv
COPY --from=build /rkv/package.json /rkv/LICENSE ./
COPY --from=build /rkv/node_modules ./node_modules
COPY --from=build /rkv/bin/rkv.js ./bin/rkv.js
COPY --from=build /rkv/platform/user-modules/*.json ./platform/user-modules/
COPY --from=build /rkv/dist ./dist
# A new volume gets its owner from here. `node` is user 1000 of the base image.
RUN ln -s /rkv/bin/rkv.js /usr/local/bin/rkv && mkdir /data && chown node:node /data
USER 1000:1000
VOLUME /data
# Clients, other nodes, metrics and health checks.
EXPOSE 7001 8001 9101
# A server finishes open requests for up to 6 s: allow more time than that (docker stop -t 20).
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=30s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9101/health/ready').then((response) => process.exit(response.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["rkv"]
# Without further flags this ends with an error that asks for users and a cluster secret.
CMD ["server", "--host", "0.0.0.0", "--metrics-port", "9101", "--data-dir", "/data"]

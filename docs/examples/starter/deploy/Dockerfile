# In the project's directory: docker build -f deploy/Dockerfile -t app .
# It needs package-lock.json. If you use Yarn, write that file with "npm install --package-lock-only" in a fresh clone.
ARG BASE=docker.io/library/node:24-bookworm-slim

FROM ${BASE} AS build
WORKDIR /opt/app
COPY package.json package-lock.json .npmrc* ./
COPY vendor vendor
RUN npm ci --no-audit --no-fund
COPY . .
RUN npm run build && npm prune --omit=dev --no-audit --no-fund

FROM ${BASE}
WORKDIR /opt/app
COPY --from=build /opt/app/package.json ./
COPY --from=build /opt/app/node_modules node_modules
COPY --from=build /opt/app/dist dist
RUN mkdir /data && chown node:node /data
ENV NODE_ENV=production DATA=/data HTTP=0.0.0.0:3000
# For commands such as: docker exec CONTAINER metalraft status
ENV PATH=/opt/app/node_modules/.bin:$PATH METALRAFT_NODE=127.0.0.1:8201
USER node
VOLUME /data
EXPOSE 3000 7001
CMD ["node", "--enable-source-maps", "dist/server.js"]

# docker build -t metalraft -f host/deploy/Dockerfile .
# For other processors: docker buildx build --platform linux/amd64,linux/arm64 ... Only the last stage is theirs, and it runs nothing.
ARG BASE=node:26-bookworm-slim
# Docker's legacy builder, which runs where buildx is not installed, sets neither BUILDPLATFORM nor TARGETARCH, and refuses an empty platform.
# Buildah 1.28 refuses a platform without a processor. It expands neither variable in --platform, and takes the empty one.
ARG NATIVE=linux

FROM --platform=${BUILDPLATFORM:-$NATIVE} ${BASE} AS build
WORKDIR /metalraft
COPY . .
# In a checkout, an install also builds.
RUN npm ci --no-audit --no-fund

FROM --platform=${BUILDPLATFORM:-$NATIVE} ${BASE} AS install
# A default here would replace the builder's value.
ARG TARGETARCH
WORKDIR /metalraft
COPY LICENSE package.json package-lock.json ./
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund --os=linux --libc=glibc \
      --cpu="$(echo "${TARGETARCH:-$(node -p process.arch)}" | sed 's/amd64/x64/')" \
  && mkdir /data
COPY --from=build /metalraft/build/metalraft.wasm build/
COPY --from=build /metalraft/build/explorer build/explorer
COPY --from=build /metalraft/build/packages build/packages
COPY --from=build /metalraft/build/program build/program
COPY --from=build /metalraft/dist/host dist/host
COPY --from=build /metalraft/dist/sim dist/sim
# The command, by its name: docker exec NAME metalraft status
RUN chmod +x dist/host/cli/main.js && mkdir bin && ln -s ../dist/host/cli/main.js bin/metalraft

FROM ${BASE}
COPY --from=install /metalraft /opt/metalraft
COPY --from=install --chown=1000:1000 /data /data
ENV PATH=/opt/metalraft/bin:$PATH
USER 1000:1000
VOLUME /data
# HTTP, Raft between the nodes, and metrics where --metrics-port says so.
EXPOSE 8101 8201 9101
# The option is explained in host/cli/process/engine-options.ts.
ENTRYPOINT ["node", "--v8-pool-size=1", "/opt/metalraft/dist/host/cli/main.js"]
CMD ["--help"]

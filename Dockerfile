# docker build --target node  --tag mpreg-node .
# docker build --target agent --tag mpreg-agent .
# docs/guides/INSTALL.md shows how to run them.

FROM node:26-bookworm AS build
WORKDIR /source
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . ./
RUN node infra/build/package/main.ts
# A node needs workerd, but neither wrangler nor a bundler.
RUN mkdir image && cp --recursive --parents --target-directory image \
    package.json dist/wrangler.toml LICENSE NOTICE infra/bin infra/topologies \
    dist/programs dist/console dist/worker/complete.js dist/worker/supervised-site.js dist/worker/gateway.js dist/LICENSES.md \
    node_modules/workerd/package.json node_modules/workerd/lib node_modules/@cloudflare/workerd-linux-*

FROM node:26-bookworm-slim AS agent
COPY --from=build /source/dist/mpreg-client /opt/mpreg
# The user `node` of the base image. Kubernetes needs the number to verify runAsNonRoot.
USER 1000:1000
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s \
    CMD ["node", "--eval", "fetch('http://127.0.0.1:9465').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["node", "/opt/mpreg/agent.js", "--health-port", "9465"]
CMD ["--config", "/etc/mpreg/cluster.yaml"]

FROM node:26-bookworm-slim AS node
# workerd verifies HTTPS endpoints with the system's certificates, which the slim image lacks.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/cert.pem
COPY --from=build /source/image /opt/mpreg
RUN ln -s /opt/mpreg/infra/bin/mpreg.js /usr/local/bin/mpreg && install -d -o 1000 -g 1000 /var/lib/mpreg
ENV MPREG_CONFIG_PATH=/etc/mpreg/node.yaml
USER 1000:1000
WORKDIR /var/lib/mpreg
VOLUME /var/lib/mpreg
EXPOSE 8080
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["node", "/opt/mpreg/dist/programs/health-check.js"]
ENTRYPOINT ["mpreg"]
CMD ["start-node"]

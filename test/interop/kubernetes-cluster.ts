/** A real API server without controllers or nodes. Tests write the EndpointSlices and the statuses themselves. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { Agent, request } from "undici";
import { vi } from "vitest";
import { CertificateAuthority } from "../hubs/certificates.ts";
import { freePort, type Sandbox } from "./programs.ts";

export interface KubernetesCluster {
  /** Sends a request as an administrator. `PATCH` uses a merge patch. */
  send(method: "GET" | "POST" | "PATCH" | "DELETE", path: string, body?: object): Promise<unknown>;
  kubectl(...args: string[]): Promise<string>;
  /** The port of the relay. */
  readonly port: number;
  /** Writes a kubeconfig that leads through the relay, and returns its path. */
  kubeconfig(user: object): string;
  /** Breaks the relay's connections, and refuses new ones until `during` has finished. */
  interrupt(during: () => Promise<void>): Promise<void>;
  /** Discards the history in etcd, so that earlier resource versions expire. */
  compact(): Promise<void>;
  close(): void;
}

export async function startKubernetes(sandbox: Sandbox): Promise<KubernetesCluster> {
  const etcd = `http://127.0.0.1:${await freePort()}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  const apiPort = await freePort();
  const relayPort = await freePort();
  const authority = await CertificateAuthority.create(sandbox.folder);
  await authority.issue("api");
  await authority.issue("certified-user");
  const token = randomUUID();
  sandbox.start("etcd", [
    `--listen-client-urls=${etcd}`,
    `--advertise-client-urls=${etcd}`,
    `--listen-peer-urls=${peer}`,
    "--unsafe-no-fsync",
    "--log-level=error",
  ]);
  sandbox.start("kube-apiserver", [
    `--etcd-servers=${etcd}`,
    `--secure-port=${apiPort}`,
    "--bind-address=127.0.0.1",
    "--advertise-address=10.244.0.1",
    "--service-cluster-ip-range=10.96.0.0/16",
    "--tls-cert-file=api.crt",
    "--tls-private-key-file=api.key",
    `--client-ca-file=${authority.file}`,
    `--token-auth-file=${sandbox.write("tokens.csv", `${token},admin,admin,system:masters\n`)}`,
    "--authorization-mode=RBAC",
    "--service-account-issuer=https://kubernetes.default.svc",
    "--service-account-key-file=api.crt",
    "--service-account-signing-key-file=api.key",
    // The cache would go on serving the history that `compact` discards.
    "--watch-cache=false",
  ]);

  const dispatcher = new Agent({ connect: { ca: readFileSync(authority.file) }, connections: 8 });
  const send: KubernetesCluster["send"] = async (method, path, body) => {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = { authorization: `Bearer ${token}`, "content-type": type };
    const response = await request(`https://127.0.0.1:${apiPort}${path}`, {
      dispatcher,
      method,
      headers,
      body: body ? JSON.stringify(body) : null,
    });
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${await response.body.text()}`);
    return response.body.json();
  };
  await vi.waitFor(() => send("GET", "/api/v1/namespaces/default/services/kubernetes"), {
    timeout: 240_000,
    interval: 500,
  });

  const relayed = new Set<Socket>();
  let isCut = false;
  const relay = createServer((socket) => {
    if (isCut) return void socket.destroy();
    relayed.add(socket);
    pipeline(socket, connect(apiPort, "127.0.0.1"), socket, () => relayed.delete(socket));
  });
  await once(relay.listen(relayPort, "127.0.0.1"), "listening");

  const kubeconfig = (user: object): string => {
    const cluster = { server: `https://127.0.0.1:${relayPort}`, "certificate-authority": "authority.crt" };
    const config = {
      "current-context": "test",
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user }],
    };
    return sandbox.write(`kubeconfig-${randomUUID()}`, JSON.stringify(config));
  };
  const KUBECONFIG = kubeconfig({ token });

  return {
    send,
    kubeconfig,
    port: relayPort,
    async kubectl(...args) {
      const { code, stdout, stderr } = await sandbox.run("kubectl", args, { KUBECONFIG });
      if (code !== 0) throw new Error(stderr);
      return stdout.trim();
    },
    async interrupt(during) {
      isCut = true;
      for (const socket of relayed) socket.destroy();
      await during().finally(() => {
        isCut = false;
      });
    },
    async compact() {
      const { metadata } = (await send("GET", "/api/v1/namespaces")) as { metadata: { resourceVersion: string } };
      const response = await fetch(`${etcd}/v3/kv/compaction`, {
        method: "POST",
        body: JSON.stringify({ revision: metadata.resourceVersion }),
      });
      if (!response.ok) throw new Error(await response.text());
    },
    close: () => void relay.close(),
  };
}

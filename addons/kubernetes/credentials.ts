/** Finds the API server and the credentials for it, in the same places as kubectl. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { promisify } from "node:util";
import { z } from "zod";
import { parseProxy, proxyFor } from "../../client/forward-proxy.ts";
import { readYaml } from "../../hub-core/base/config/index.ts";
import { urlOf } from "../../hub-core/base/network/endpoint-address.ts";
import { MAX_TEXT_BYTES, readText } from "../../infra/base/runtime/files.ts";

export interface Credentials {
  readonly server: string;
  readonly token: string | undefined;
  readonly tls: Pick<ConnectionOptions, "ca" | "cert" | "key" | "servername" | "rejectUnauthorized">;
  readonly proxy: URL | null;
}

/** Called for each request, because tokens and certificates rotate. */
export type CredentialSource = () => Promise<Credentials>;

const SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
const PLUGIN_TIMEOUT_MS = 30_000;
const SHOWN_ISSUES = 10;

const text = z.string().optional();
const pluginSchema = z.object({
  apiVersion: z.string(),
  command: z.string(),
  args: z.array(z.string()).nullish(),
  env: z.array(z.object({ name: z.string(), value: z.string() })).nullish(),
});
const clusterSchema = z.object({
  server: z.string(),
  "certificate-authority": text,
  "certificate-authority-data": text,
  "tls-server-name": text,
  "proxy-url": text,
  "insecure-skip-tls-verify": z.boolean().optional(),
});
const userSchema = z.object({
  token: text,
  tokenFile: text,
  "client-certificate": text,
  "client-certificate-data": text,
  "client-key": text,
  "client-key-data": text,
  exec: pluginSchema.nullish(),
});
const kubeconfigSchema = z.object({
  "current-context": text,
  contexts: z.array(z.object({ name: z.string(), context: z.object({ cluster: z.string(), user: text }) })).nullish(),
  clusters: z.array(z.object({ name: z.string(), cluster: clusterSchema })).nullish(),
  users: z.array(z.object({ name: z.string(), user: userSchema })).nullish(),
});
type Kubeconfig = z.output<typeof kubeconfigSchema> & { readonly folder: string };

/** A kubeconfig is read once. Otherwise `kubectl config use-context` would move a running agent to another cluster. */
export async function findCredentials(
  kubeconfig: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<CredentialSource> {
  if (kubeconfig !== undefined) return fromKubeconfigs([kubeconfig]);
  const { KUBECONFIG, KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = "443" } = env;
  if (!KUBECONFIG && host) {
    return async () => ({
      server: urlOf({ scheme: "https", host, port: Number(port) }),
      token: (await readText(join(SERVICE_ACCOUNT, "token"))).trim(),
      tls: { ca: await readFile(join(SERVICE_ACCOUNT, "ca.crt")) },
      // This address exists only inside the Kubernetes cluster.
      proxy: null,
    });
  }
  const listed = KUBECONFIG || join(homedir(), ".kube", "config");
  const files = listed.split(delimiter).filter((file) => existsSync(file));
  if (files.length === 0) throw new Error(`${listed} does not exist. Give --kubeconfig, or run the agent in a pod`);
  return fromKubeconfigs(files);
}

async function fromKubeconfigs(files: readonly string[]): Promise<CredentialSource> {
  const configs = await Promise.all(files.map(readKubeconfig));
  // If several kubeconfig files define a name, the first one wins.
  const find = <T extends { name: string }>(
    name: string | undefined,
    listOf: (config: Kubeconfig) => T[] | null | undefined,
  ) =>
    configs
      .flatMap((config) => (listOf(config) ?? []).map((entry) => ({ ...entry, folder: config.folder })))
      .find((entry) => entry.name === name);
  const current = configs.map((config) => config["current-context"]).find(Boolean);
  const context = find(current, ({ contexts }) => contexts)?.context;
  const { cluster, folder: clusterFolder = "" } = find(context?.cluster, ({ clusters }) => clusters) ?? {};
  const { user = {}, folder = "" } = find(context?.user, ({ users }) => users) ?? {};
  if (!cluster)
    throw new Error(`${files.join(", ")} has no current context with a cluster. Run kubectl config use-context`);
  return async () => {
    const issued = user.exec ? await runPlugin(user.exec, folder) : {};
    return {
      server: cluster.server.replace(/\/+$/, ""),
      token: issued.token ?? (user.tokenFile ? (await readText(resolve(folder, user.tokenFile))).trim() : user.token),
      tls: {
        ca: await pem(cluster["certificate-authority-data"], cluster["certificate-authority"], clusterFolder),
        cert:
          issued.clientCertificateData ??
          (await pem(user["client-certificate-data"], user["client-certificate"], folder)),
        key: issued.clientKeyData ?? (await pem(user["client-key-data"], user["client-key"], folder)),
        servername: cluster["tls-server-name"],
        rejectUnauthorized: !cluster["insecure-skip-tls-verify"],
      },
      proxy: cluster["proxy-url"] ? parseProxy(cluster["proxy-url"], "proxy-url") : proxyFor(cluster.server),
    };
  };
}

async function readKubeconfig(file: string): Promise<Kubeconfig> {
  // Embedded certificates can make a kubeconfig larger than our own files may be.
  const { errors, value } = readYaml(await readText(file), null, z.unknown(), MAX_TEXT_BYTES);
  const refused = (reason: string): Error => new Error(`${file} is not a kubeconfig: ${reason}`);
  if (errors[0]) throw refused(`line ${errors[0].line}: ${errors[0].message}`);
  const { data, error } = kubeconfigSchema.safeParse(value ?? {});
  if (error) throw refused(z.prettifyError({ issues: error.issues.slice(0, SHOWN_ISSUES) }));
  return { ...data, folder: dirname(file) };
}

async function pem(base64: string | undefined, file: string | undefined, folder: string): Promise<Buffer | undefined> {
  if (base64) return Buffer.from(base64, "base64");
  return file ? readFile(resolve(folder, file)) : undefined;
}

type Issued = Partial<Record<"token" | "clientCertificateData" | "clientKeyData", string>>;

/** Managed clusters issue credentials through a program, such as `aws eks get-token`. */
async function runPlugin(
  { apiVersion, command, args, env }: z.output<typeof pluginSchema>,
  folder: string,
): Promise<Issued> {
  const { stdout } = await promisify(execFile)(command.includes("/") ? resolve(folder, command) : command, args ?? [], {
    timeout: PLUGIN_TIMEOUT_MS,
    env: {
      ...process.env,
      ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: "ExecCredential", spec: { interactive: false } }),
    },
  });
  return (JSON.parse(stdout) as { readonly status?: Issued }).status ?? {};
}

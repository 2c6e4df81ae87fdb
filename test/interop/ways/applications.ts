/** Real applications, configured as they run behind nginx, and the main job of each. */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { on, once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import WebSocket from "ws";
import { ROOT } from "../../../infra/base/layout.ts";
import { ACCOUNT, Gitea } from "../gitea.ts";
import { findProgram } from "../workspace.ts";
import { DOMAIN, type Lab } from "./lab.ts";

interface Visit {
  readonly lab: Lab;
  readonly site: URL;
  /** A name for the files and records of this visit. */
  readonly name: string;
  newPage(): Promise<Page>;
}

export interface Application {
  readonly id: string;
  /** The beginning of its row in docs/sites/FIRST-SITE.md. */
  readonly title: string;
  readonly isGrpc?: boolean;
  /** The error with which its job fails where that page says "no". */
  readonly refusal?: RegExp;
  start(lab: Lab, port: number): unknown;
  use(visit: Visit): Promise<void>;
}

export const PROGRAMS =
  "nginx curl git gitea gunicorn django-admin radicale docker-registry skopeo rclone jupyter-server etcd socket.io".split(
    " ",
  );

const FILES = join(import.meta.dirname, "../applications");
/** Debian's modules belong to this interpreter. */
const PYTHON = "/usr/bin/python3";
const ODD_NAMES = ["a b.txt", "é ü.txt", "100%.txt", "a+b&c=d.txt", "it's [1].txt", "q?#.txt"];

const sha256 = (bytes: Uint8Array | string): string => createHash("sha256").update(bytes).digest("hex");
const read = ({ workspace }: Lab, file: string): Buffer => readFileSync(join(workspace.folder, file));
const curl = (lab: Lab, ...args: string[]): Promise<string> => lab.run("curl", "-sS", "--fail", ...args);

const django: Application = {
  id: "django",
  title: "Django",
  async start(lab, port) {
    await lab.run(PYTHON, lab.workspace.write("shop.py", readFileSync(join(FILES, "shop.py"))));
    lab.workspace.start("gunicorn", ["--bind", `127.0.0.1:${port}`, "--workers", "2", "--preload", "shop"]);
  },
  async use({ site, name, newPage }) {
    const page = await newPage();
    await page.goto(`${site}admin/auth/group/add/`);
    await page.fill("#id_username", "ada");
    await page.fill("#id_password", "secret");
    await page.click("[type=submit]");
    // A script creates this element. gunicorn closes the connection after each script.
    await page.locator(".selector-available").waitFor();
    await page.fill("#id_name", name);
    await page.click("[name=_save]");
    expect(await page.locator(".messagelist .success").textContent()).toContain(name);
  },
};

const gitea: Application = {
  id: "gitea",
  title: "Gitea",
  async start(lab, port) {
    const server = new Gitea(lab.workspace, lab.siteOf(gitea, "nginx").origin);
    await server.install();
    server.start("one", port);
    // Above one megabyte, git sends a push in chunks, without a length.
    lab.workspace.write("repository/large.bin", randomBytes(3e6));
    const git = ["git", "-C", "repository", "-c", "user.name=Ada", "-c", "user.email=ada@example.com"];
    for (const args of ["init -b main", "add .", "commit -m Add"]) await lab.run(...git, ...args.split(" "));
  },
  async use({ lab, site, name }) {
    const url = `http://${ACCOUNT.name}:${encodeURIComponent(ACCOUNT.password)}@${site.host}`;
    await curl(lab, "--json", JSON.stringify({ name }), `${url}/api/v1/user/repos`);
    await lab.run("git", "-C", "repository", "push", `${url}/ada/${name}.git`, "main");
    await lab.run("git", "clone", `${url}/ada/${name}.git`, name);
    expect(sha256(read(lab, `${name}/large.bin`))).toBe(sha256(read(lab, "repository/large.bin")));
  },
};

const files: Application = {
  id: "files",
  title: "nginx",
  start(lab, port) {
    lab.workspace.write("files/folder/index.html", randomBytes(500_000).toHex());
    const listen = `listen 127.0.0.1:${port}`;
    lab.startNginx(
      "files",
      `server { ${listen}; return 421; } server { ${listen}; server_name *.${DOMAIN}; root files; gzip on; absolute_redirect off; }`,
    );
  },
  async use({ lab, site, name }) {
    const text = String(read(lab, "files/folder/index.html"));
    const head = await curl(lab, "--compressed", "--location", "--dump-header", "-", "-o", name, `${site}folder`);
    expect([head, sha256(read(lab, name))]).toEqual([expect.stringMatching(/content-encoding: gzip/i), sha256(text)]);
    const url = `${site}folder/`;
    expect(await curl(lab, "--range", "70000-70099", url)).toBe(text.slice(70_000, 70_100));
    expect(await curl(lab, "--head", url)).toMatch(/content-length: 1000000/i);
    expect(await curl(lab, "-H", `if-none-match: ${/etag: (.*)/i.exec(head)?.[1]}`, "-w", "%{http_code}", url)).toBe(
      "304",
    );
  },
};

const chat: Application = {
  id: "chat",
  title: "socket.io",
  start: ({ workspace }, port) => workspace.start("node", [join(FILES, "chat.ts"), "one", `${port}`]),
  async use({ site, newPage }) {
    const page = await newPage();
    await page.goto(site.href);
    await page.waitForFunction(`socket.connected && socket.io.engine.transport.name === "websocket"`);
    const file = `socket.emitWithAck("echo", new Uint8Array(900000)).then(({ message }) => message.byteLength)`;
    expect([await page.evaluate(file), await page.evaluate("failures")]).toEqual([900_000, []]);
  },
};

const moduleWith = (text: string): string => `document.body.textContent = "${text}"; import.meta.hot.accept();`;

const vite: Application = {
  id: "vite",
  title: "Vite",
  start({ workspace }, port) {
    workspace.write("web/index.html", `<body><script type="module" src="/main.js"></script></body>`);
    workspace.write("web/main.js", moduleWith("first"));
    workspace.start(
      "node",
      [join(ROOT, "node_modules/vite/bin/vite.js"), "web", "--host", "127.0.0.1", "--port", `${port}`],
      { CI: "true" },
    );
  },
  async use({ lab, site, name, newPage }) {
    const page = await newPage();
    // If its WebSocket fails, Vite opens another one directly to the server.
    const sockets: string[] = [];
    page.on("websocket", (socket) => sockets.push(new URL(socket.url()).host));
    await Promise.all([
      page.waitForEvent("console", (line) => line.text() === "[vite] connected."),
      page.goto(site.href),
    ]);
    lab.workspace.write("web/main.js", moduleWith(name));
    await page.getByText(name).waitFor();
    expect(new Set(sockets)).toEqual(new Set([site.host]));
  },
};

const jupyter: Application = {
  id: "jupyter",
  title: "Jupyter",
  start: ({ workspace }, port) =>
    workspace.start("jupyter-server", [
      "--allow-root",
      "--ip=127.0.0.1",
      `--port=${port}`,
      "--ServerApp.token=secret",
      "--ServerApp.allow_remote_access=True",
    ]),
  async use({ lab, site }) {
    const notebook = JSON.stringify({ path: "shared.ipynb", type: "notebook", kernel: {} });
    const { kernel } = JSON.parse(await curl(lab, "--json", notebook, `${site}api/sessions?token=secret`));
    const path = `/api/kernels/${kernel.id}/channels?token=secret&session_id=${randomUUID()}`;
    const socket = new WebSocket(`ws://127.0.0.1:${site.port}${path}`, {
      headers: { host: site.host, origin: site.origin },
    });
    onTestFinished(() => socket.close());
    await once(socket, "open");
    const header = { msg_id: randomUUID(), msg_type: "execute_request", version: "5.3" };
    const content = { code: `display({"text/plain": "x" * 5_000_000}, raw=True)`, silent: false };
    socket.send(JSON.stringify({ channel: "shell", header, parent_header: {}, metadata: {}, content }));
    for await (const [text] of on(socket, "message", { close: ["close"] })) {
      const { msg_type, content } = JSON.parse(text);
      if (msg_type === "display_data") return expect(content.data["text/plain"].length).toBe(5_000_000);
    }
    throw new Error("the WebSocket closed before the result");
  },
};

const registry: Application = {
  id: "registry",
  title: "Docker Registry",
  start({ workspace }, port) {
    const storage = { filesystem: { rootdirectory: join(workspace.folder, "registry") } };
    const config = JSON.stringify({ version: "0.1", storage, http: { addr: `127.0.0.1:${port}` } });
    workspace.start("docker-registry", ["serve", workspace.write("registry.yaml", config)]);
  },
  async use({ lab, site, name }) {
    const layer = gzipSync(randomBytes(3e6), { level: 0 });
    const image = `docker://${site.host}/${name}`;
    const copy = ["skopeo", "--insecure-policy", "copy"];
    await lab.run(...copy, "--dest-tls-verify=false", `tarball:${lab.workspace.write(`${name}.tgz`, layer)}`, image);
    await lab.run(...copy, "--src-tls-verify=false", image, `dir:${name}`);
    expect(read(lab, `${name}/${sha256(layer)}`).equals(layer)).toBe(true);
  },
};

/** rclone is the server and the client. It never retries, so that it hides no failure. */
function storage(title: string, serverFlags: readonly string[], remoteAt: (site: URL) => string): Application {
  const id = title.toLowerCase();
  return {
    id,
    title,
    start({ workspace }, port) {
      workspace.write(`${id}/bucket/first`, "");
      workspace.write("documents/large.bin", randomBytes(6e6));
      workspace.write("documents/empty", "");
      for (const name of ODD_NAMES) workspace.write(`documents/${name}`, name);
      workspace.start("rclone", ["serve", id, id, "--addr", `127.0.0.1:${port}`, ...serverFlags]);
    },
    async use({ lab, site, name }) {
      const rclone = [findProgram("rclone") as string, "--retries=1", "--low-level-retries=1"];
      const folder = `:${id},${remoteAt(site)}:bucket/${name}`;
      // Parallel uploads would each create the folder, and rclone's WebDAV server can refuse one of them with 423.
      await lab.run(...rclone, "mkdir", `${folder}-draft`);
      await lab.run(...rclone, "copy", "documents", `${folder}-draft`);
      await lab.run(...rclone, "move", `${folder}-draft`, folder);
      await lab.run(...rclone, "check", "--download", "documents", folder);
    },
  };
}

const EVENT =
  "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:one\nDTSTAMP:20300101T090000Z\nDTSTART:20300102T090000Z\nEND:VEVENT\nEND:VCALENDAR\n";

const radicale: Application = {
  id: "radicale",
  title: "Radicale",
  refusal: /error: 501/,
  start: ({ workspace }, port) =>
    workspace.start("radicale", [
      "--config=",
      `--server-hosts=127.0.0.1:${port}`,
      "--auth-type=none",
      "--rights-type=owner_only",
      "--storage-filesystem-folder=calendars",
    ]),
  async use({ lab, site, name }) {
    const dav = (method: string, file: string, ...args: string[]) =>
      curl(lab, "--user", "ada:secret", "-X", method, ...args, `${site}ada/${name}/${file}`);
    await dav("MKCALENDAR", "");
    await dav("PUT", "one.ics", "--data-binary", EVENT);
    await dav("MOVE", "one.ics", "-H", `destination: ${site}ada/${name}/two.ics`);
    expect(await dav("PROPFIND", "", "-H", "depth: 1")).toContain("two.ics");
  },
};

const etcd: Application = {
  id: "etcd",
  title: "etcd",
  isGrpc: true,
  refusal: /deadline exceeded/,
  start: ({ workspace }, port) =>
    workspace.start("etcd", [
      ...["listen", "advertise"].map((kind) => `--${kind}-client-urls=http://127.0.0.1:${port}`),
      `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
    ]),
  async use({ lab, site, name }) {
    const patience = name.includes("worker") ? "1s" : "60s";
    const etcdctl = [`${findProgram("etcd")}ctl`, `--endpoints=${site.origin}`, `--command-timeout=${patience}`];
    const value = randomBytes(50_000).toHex();
    await lab.run(...etcdctl, "put", name, value);
    expect(sha256(await lab.run(...etcdctl, "get", name, "--print-value-only"))).toBe(sha256(value));
    // A lock keeps its lease on a stream in both directions, and an error comes in the trailers.
    expect(await lab.run(...etcdctl, "lock", "door", "echo", "held")).toBe("held");
    await expect(lab.run(...etcdctl, "get", name, "--rev=9999")).rejects.toThrow("future revision");
  },
};

export const APPLICATIONS: readonly Application[] = [
  django,
  gitea,
  files,
  chat,
  vite,
  jupyter,
  registry,
  storage(
    "S3",
    ["--auth-key=ada,secret"],
    ({ origin }) => `provider=Rclone,endpoint="${origin}",access_key_id=ada,secret_access_key=secret,upload_cutoff=5M`,
  ),
  storage("WebDAV", [], (site) => `url="${site}"`),
  radicale,
  etcd,
];

/** Renders the API reference as one self-contained HTML page. */

/** The parts of an OpenAPI document that the page uses. */
export interface ApiDocument {
  readonly info: { readonly title: string; readonly version: string; readonly description?: string | undefined };
  readonly paths?: Readonly<Record<string, object>> | undefined;
}

interface Operation {
  readonly method: string;
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  /** The required role or kind of token. Null for a public operation. */
  readonly needs: string | null;
  readonly parameters: readonly {
    readonly name: string;
    readonly in: string;
    readonly required: boolean;
    readonly about: string;
  }[];
  readonly responses: readonly { readonly status: string; readonly about: string }[];
  readonly examples: readonly { readonly title: string; readonly text: string }[];
}

const METHODS = ["get", "put", "post", "delete", "patch"];

export function renderDocs(document: ApiDocument): string {
  const byTag = new Map<string, Operation[]>();
  for (const operation of operationsOf(document)) {
    byTag.set(operation.tag, [...(byTag.get(operation.tag) ?? []), operation]);
  }
  const sections = [...byTag].map(
    ([tag, operations]) => `<h2>${escapeHtml(tag)}</h2>${operations.map(render).join("")}`,
  );
  const { title, version, description } = document.info;
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title><style>${DOCS_STYLE}</style></head>
<body><h1>${escapeHtml(title)} <small>${escapeHtml(version)}</small></h1>
<p>${escapeHtml(description ?? "")}</p><p>The full reference is <a href="openapi.json">openapi.json</a>.</p>
${sections.join("\n")}
</body></html>
`;
}

function operationsOf(document: ApiDocument): Operation[] {
  const operations: Operation[] = [];
  for (const [path, item] of Object.entries(document.paths ?? {})) {
    for (const method of METHODS) {
      const described: unknown = Reflect.get(item, method);
      if (isRecord(described)) operations.push(operationOf(method, path, described));
    }
  }
  return operations;
}

function operationOf(method: string, path: string, described: Record<string, unknown>): Operation {
  const tags = Array.isArray(described.tags) ? described.tags : [];
  const parameters = Array.isArray(described.parameters) ? described.parameters.filter(isRecord) : [];
  const responses = isRecord(described.responses) ? described.responses : {};
  return {
    method: method.toUpperCase(),
    path,
    tag: String(tags[0] ?? "Other"),
    summary: String(described.summary ?? ""),
    needs: needsOf(described.security),
    parameters: parameters.map((parameter) => ({
      name: String(parameter.name),
      in: String(parameter.in),
      required: parameter.required === true,
      about: String(
        (isRecord(parameter.schema) ? parameter.schema.description : undefined) ?? parameter.description ?? "",
      ),
    })),
    responses: Object.entries(responses).map(([status, response]) => ({
      status,
      about: isRecord(response) ? String(response.description ?? "") : "",
    })),
    examples: [
      ...examplesOf("Example request", described.requestBody),
      ...Object.entries(responses).flatMap(([status, response]) =>
        examplesOf(`Example response (${status})`, response),
      ),
    ],
  };
}

function examplesOf(title: string, body: unknown): Operation["examples"] {
  const media = isRecord(body) && isRecord(body.content) ? Object.values(body.content).filter(isRecord) : [];
  return media
    .filter(({ example }) => example !== undefined)
    .map(({ example }) => ({ title, text: typeof example === "string" ? example : JSON.stringify(example, null, 2) }));
}

/** Returns the required role, or else the name of the security scheme. */
function needsOf(security: unknown): string | null {
  const [requirement] = Array.isArray(security) ? security.filter(isRecord) : [];
  const [kind, roles] = Object.entries(requirement ?? {})[0] ?? [];
  return Array.isArray(roles) && roles.length > 0 ? roles.join(", ") : (kind ?? null);
}

function render(operation: Operation): string {
  const parameters = operation.parameters.map(
    ({ name, in: where, required, about }) =>
      `<tr><td><code>${escapeHtml(name)}</code></td><td>${escapeHtml(where)}${required ? ", required" : ""}</td><td>${escapeHtml(about)}</td></tr>`,
  );
  const responses = operation.responses.map(
    ({ status, about }) => `<tr><td><code>${escapeHtml(status)}</code></td><td></td><td>${escapeHtml(about)}</td></tr>`,
  );
  const examples = operation.examples.map(
    ({ title, text }) => `<h3>${escapeHtml(title)}</h3><pre>${escapeHtml(text)}</pre>`,
  );
  const lock = operation.needs === null ? "" : ` <span class="token">${escapeHtml(operation.needs)}</span>`;
  return `<details><summary><b>${escapeHtml(operation.method)}</b> <code>${escapeHtml(operation.path)}</code>${lock} ${escapeHtml(operation.summary)}</summary>
<table>${parameters.join("")}${responses.join("")}</table>${examples.join("")}</details>`;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function escapeHtml(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
}

export const DOCS_STYLE = `
:root { color-scheme: light dark; }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 62rem; margin: 2rem auto; padding: 0 1rem; }
h1 small { font-weight: normal; opacity: .6; } h2 { margin-top: 2rem; font-size: 1.1rem; }
details { border-top: 1px solid #8884; padding: .4rem 0; } summary { cursor: pointer; }
summary b { display: inline-block; width: 4.5rem; } table { margin: .5rem 0 .5rem 4.5rem; border-spacing: 0; }
h3, pre { margin: .5rem 0 .5rem 4.5rem; font-size: .85rem; } pre { max-height: 24rem; overflow: auto; padding: .5rem; background: #8881; }
td { padding: .1rem 1rem .1rem 0; vertical-align: top; } .token { border: 1px solid #8888; border-radius: .3rem; padding: 0 .3rem; font-size: .8rem; }
`;

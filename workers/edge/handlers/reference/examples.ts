/** Adds recorded requests and responses to the OpenAPI document. `npm run generate api-examples` records them. */
import recorded from "./examples.json" with { type: "json" };

export interface ExampleRequest {
  /** Path, query and header parameters, by name. */
  readonly parameters?: Readonly<Record<string, string | number>>;
  readonly body?: unknown;
}

export interface Example {
  readonly request: ExampleRequest;
  /** `type` is the media type. The body is parsed if it is JSON. */
  readonly response: { readonly status: number; readonly type?: string; readonly body?: unknown };
}

/** The examples by `operationId`. */
export const EXAMPLES: Readonly<Record<string, Example>> = recorded;

interface HasContent {
  readonly description?: string;
  readonly content?: Readonly<Record<string, { readonly example?: unknown }>>;
}

/** The parts of an OpenAPI operation that hold examples. */
export interface Operation {
  readonly operationId?: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: HasContent;
  readonly responses: Readonly<Record<string, HasContent>>;
}

export function withExamples<P extends object>(paths: P): P {
  const operations = paths as Record<string, Record<string, Operation>>;
  return mapValues(operations, (item) => mapValues(item, withExample)) as P;
}

function withExample(operation: Operation): Operation {
  const example = EXAMPLES[operation.operationId ?? ""];
  if (example === undefined) return operation;
  const { request, response } = example;
  const { parameters, requestBody, responses } = operation;
  const shown = responseKey(responses, response.status);
  return {
    ...operation,
    ...(parameters && { parameters: parameters.map((each) => showing(each, request.parameters?.[each.name])) }),
    ...(requestBody && { requestBody: withBody(requestBody, request.body) }),
    responses: mapValues(responses, (each, key) =>
      key === shown ? withBody(each, response.body, response.type) : each,
    ),
  };
}

/** The entry of `responses` that describes a status. */
export function responseKey(responses: object, status: number): string {
  return status in responses ? `${status}` : "default";
}

function withBody(described: HasContent, body: unknown, type?: string): HasContent {
  if (described.content === undefined) return described;
  const matches = (key: string): boolean => key === (type ?? Object.keys(described.content ?? {})[0]);
  return {
    ...described,
    content: mapValues(described.content, (each, key) => (matches(key) ? showing(each, body) : each)),
  };
}

function showing<T extends object>(described: T, example: unknown): T {
  return example === undefined ? described : { ...described, example };
}

function mapValues<T>(record: Readonly<Record<string, T>>, change: (value: T, key: string) => T): Record<string, T> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value, key)]));
}

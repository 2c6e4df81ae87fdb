import { covers, type Namespaces } from "../base/namespaces.ts";

/** The namespace that a caller has asked for, and those that its token may read. Without either, a list has all. */
export interface NamespaceFilter {
  readonly namespace?: string | undefined;
  readonly within?: Namespaces | undefined;
}

export function isListed(namespace: string, { namespace: asked = namespace, within = null }: NamespaceFilter): boolean {
  return namespace === asked && covers(within, namespace);
}

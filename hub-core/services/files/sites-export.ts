/** Writes a declaration as a sites file that needs no other file or variable, and that yields the same declaration. */
import { Document, isScalar, Scalar, visit } from "yaml";
import { toFile } from "../../base/config/keys/file-form.ts";
import { findPlace } from "../../base/config/places.ts";
import { escapeTexts } from "../../base/config/to-text.ts";
import type { Declaration, DeclaredCluster } from "../declaration/declaration.ts";
import { TOP_LEVEL } from "../declaration/keys.ts";
import { sitesFileSchema } from "./sites-file.ts";

/** Characters that a terminal would act on, or that an editor would hide. */
const INVISIBLE = /(?!\n)[\p{Cc}\p{Cf}\u2028\u2029]/gu;

export function writeSitesFile({ namespace, pages, ...rest }: Declaration): string {
  const services = rest.services.map((service) => ({ ...service, clusters: service.clusters.map(withOnePosition) }));
  const written = { namespace, ...toFile(TOP_LEVEL, { ...rest, services }) };
  const document = new Document(written, { aliasDuplicateObjects: false });
  if (Object.keys(pages).length > 0) {
    const key = Object.assign(new Scalar("pages"), {
      commentBefore: " Remove an entry to read that page from its file again.",
    });
    document.set(key, document.createNode(pages));
  }
  escapeTexts(document, sitesFileSchema);
  visit(document, {
    Seq: (_, node) => {
      node.flow = node.items.every(isScalar);
    },
    Scalar: (_, node) => {
      if (String(node.value).search(INVISIBLE) >= 0) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document
    .toString({ lineWidth: 0, flowCollectionPadding: false, blockQuote: "literal", doubleQuotedAsJSON: true })
    .replace(INVISIBLE, (character) => `\\U${character.codePointAt(0)?.toString(16).padStart(8, "0")}`);
}

function withOnePosition({ id, place, coordinates, ...same }: DeclaredCluster): DeclaredCluster {
  // A place that has moved in the list of cities must not move the cluster.
  const today = place === undefined ? undefined : findPlace(place)?.coordinates;
  const isSame = today?.latitude === coordinates?.latitude && today?.longitude === coordinates?.longitude;
  return { id, ...(today && isSame ? { place } : { coordinates }), ...same };
}

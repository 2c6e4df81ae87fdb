/** A visitor of a site process, whose request is sent with the transport on Node. */
import { isTunnel } from "../../../../hub-core/base/network/endpoint-address.ts";
import { sentHost } from "../../../../hub-core/services/declaration/host-header.ts";
import type { Incoming } from "../../../../infra/base/http/incoming.ts";
import { originOf } from "../../../../infra/base/http/origin.ts";
import { type ClusterAnswer, NodeTransport } from "../../../../infra/base/http/transport.ts";
import { uploadOf } from "../../../../infra/base/http/upload.ts";
import { endpointOf } from "../../../../lib/proxy/endpoint.ts";
import type { Upload } from "../../../../lib/proxy/payload.ts";
import { upstreamUrl } from "../../../../lib/proxy/upstream-request.ts";
import type { AnswerEdit, RequestEdit } from "../../../../lib/visit/messages.ts";
import type { SiteVisit } from "../../../../workers/site/visit.ts";
import type { Outbound, Visitor } from "../../../../workers/site/visitor.ts";
import type { MeshClient } from "../../mesh/mesh-client.ts";
import { type Gateway, tunnelSender } from "./tunnel-sender.ts";

/** The destinations to which this process may connect. */
export interface Network {
  readonly isPublicOnly: boolean;
  readonly gateway: Gateway | undefined;
  readonly mesh?: MeshClient | undefined;
}

export class NodeVisitor implements Visitor<ClusterAnswer> {
  readonly visit: SiteVisit;
  readonly request: Upload;
  readonly isUpgrade: boolean;
  readonly gone: Incoming;
  readonly #written: string;
  readonly #network: Network;

  /** `written` is the path and the query before any normalisation. */
  constructor(incoming: Incoming, visit: SiteVisit, written: string, network: Network) {
    this.visit = visit;
    this.request = uploadOf(incoming, true);
    this.isUpgrade = incoming.upgrade !== null;
    this.gone = incoming;
    this.#written = written;
    this.#network = network;
  }

  transport({ service: { namespace, rules }, path, isWholeSite }: Outbound, rewrite: RequestEdit): NodeTransport {
    const { gateway, mesh, isPublicOnly } = this.#network;
    const headers = this.gone.headers.clone();
    rewrite(headers);
    return new NodeTransport(this.gone, headers, (target, { needsProof }) => {
      const { origin, base, query } = endpointOf(target.url);
      const { host, servername } = sentHost(rules.host_header, target.url, this.visit.authority);
      // Dot segments need to be resolved only where they could lead out of a prefix.
      const isVerbatim = isWholeSite && base === origin && query === "";
      return {
        sender: isTunnel(target.url)
          ? tunnelSender(gateway, { namespace, target, needsProof, servername, ca: rules.ca })
          : (mesh?.originOf(origin) ?? originOf({ url: origin, servername, ca: rules.ca, isPublicOnly })),
        host: host ?? origin.slice(origin.indexOf("//") + 2),
        path: isVerbatim ? this.#written : upstreamUrl(target.url, path).slice(origin.length),
      };
    });
  }

  whenDone(listener: () => void): void {
    this.gone.whenDone(listener);
  }

  edited(answer: ClusterAnswer, edit: AnswerEdit): ClusterAnswer {
    edit(answer.headers);
    return answer;
  }
}

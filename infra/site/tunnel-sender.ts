/** Sends one attempt to a tunnelled cluster, through the gateway of this machine. */
import { tunnelIndex } from "../../hub-core/base/network/endpoint-address.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { mayRepeat } from "../../lib/proxy/decisions.ts";
import { Unsent } from "../../lib/proxy/transport.ts";
import { OBJECTS } from "../../lib/tunnel/limits.ts";
import type { Fault } from "../../lib/tunnel/protocol.ts";
import { CALL_HEADER, callText, faultOf, objectName } from "../../workers/tunnel/calls.ts";
import { Body } from "../http/body.ts";
import { HeaderList } from "../http/header-list.ts";
import type { Exchange, OriginAnswer, OriginRequest, Sender } from "../http/messages.ts";
import { originOf } from "../http/origin.ts";
import type { TunnelLink } from "../runtime/workerd-config.ts";

export interface Gateway extends TunnelLink {
  /** The token of the site feed. */
  readonly key: string;
}

interface Attempt {
  readonly namespace: string;
  readonly target: Target;
  readonly needsProof: boolean;
}

export function tunnelSender(gateway: Gateway | undefined, { namespace, target, needsProof }: Attempt): Sender {
  if (!gateway) throw new Unsent("this node has no gateway");
  const url = `http://127.0.0.1:${gateway.port}`;
  const send = (request: OriginRequest): Exchange => {
    const origin = originOf(request.headers.has("upgrade") ? { url } : { url, socketPath: gateway.path });
    let current: Exchange | undefined;
    let isCancelled = false;
    const call = async (index: number, isProbe: boolean): Promise<OriginAnswer | Fault> => {
      if (isCancelled) return "refused";
      const object = objectName(namespace, target.cluster_id, index);
      const headers = isProbe ? new HeaderList(["Host", "gateway"]) : request.headers;
      headers.set(CALL_HEADER, callText({ key: gateway.key, object, endpoint: tunnelIndex(target.url), isProbe }));
      current = origin.send(
        isProbe ? { method: "GET", path: "/", headers, body: null } : { ...request, isHttp2: false },
      );
      return current.answer.then(
        (answer) => faultOf(answer) ?? answer,
        (error) => (error instanceof Unsent ? "closed" : "lost"),
      );
    };
    const inTurn = async (): Promise<OriginAnswer> => {
      const isStream = request.body instanceof Body;
      const first = Math.floor(Math.random() * OBJECTS);
      let mayHaveArrived = false;
      let fault: Fault = "closed";
      for (let turn = 0; turn < OBJECTS && fault !== "refused"; turn++) {
        const object = (first + turn) % OBJECTS;
        const proof = needsProof || isStream ? await call(object, true) : null;
        const answer = typeof proof === "string" ? proof : await call(object, false);
        if (typeof answer !== "string") return answer;
        fault = answer;
        if (typeof proof === "string") continue;
        mayHaveArrived ||= fault === "lost" || fault === "broken";
        if (isStream || fault === "broken" || (mayHaveArrived && !mayRepeat(request.method, "broken"))) break;
      }
      throw mayHaveArrived ? new Error("the request broke off in the tunnel") : new Unsent(`the tunnel: ${fault}`);
    };
    return {
      answer: inTurn(),
      cancel() {
        isCancelled = true;
        current?.cancel();
      },
    };
  };
  return { send };
}

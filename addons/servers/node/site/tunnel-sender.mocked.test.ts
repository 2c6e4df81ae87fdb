import { expect, onTestFinished, test, vi } from "vitest";
import { Body } from "../../../../infra/base/http/body.ts";
import { HeaderList } from "../../../../infra/base/http/header-list.ts";
import { ownAnswer } from "../../../../infra/base/http/incoming.ts";
import { HttpServer } from "../../../../infra/base/http/server.ts";
import type { Target } from "../../../../lib/proxy/candidates.ts";
import { Application } from "../../../tunnels/agent/application.ts";
import { Multiplexer } from "../../../tunnels/protocol/multiplexer.ts";
import { spareWindow } from "../../../tunnels/protocol/stream.ts";
import { linkTo } from "./site-link.ts";
import { type Gateway, tunnelSender } from "./tunnel-sender.ts";

vi.mock("./site-link.ts", () => ({ linkTo: vi.fn() }));

test("a request that asks for an upgrade keeps its body, as docker exec needs", async () => {
  const server = new HttpServer(async (incoming) =>
    incoming.respond(ownAnswer(200, [], `${incoming.upgrade} ${await incoming.body?.collect()}`)),
  );
  const port = await server.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => server.close(0));
  const application = new Application([`http://127.0.0.1:${port}`], () => undefined);
  const shared = { spare: spareWindow(), defer: setImmediate };
  const link: Multiplexer = new Multiplexer({ ...shared, send: (message) => agent.received(message) });
  const agent = new Multiplexer({
    ...shared,
    send: (message) => link.received(message),
    opened: (stream, head) => application.serve(stream, head, () => expect.unreachable()),
  });
  vi.mocked(linkTo).mockResolvedValue(link);
  const target = { cluster_id: "a", url: "tunnel://endpoint-1" } as Target;
  const sender = tunnelSender({ key: "", port } as Gateway, { namespace: "default", target, needsProof: false });
  const seen = async (body: Body | Buffer): Promise<string> => {
    const headers = new HeaderList(["Connection", "Upgrade", "Upgrade", "tcp", "Content-Length", "2"]);
    const answer = await sender.send({ method: "POST", path: "/", headers, body }).answer;
    return String(await answer.body.collect());
  };
  expect(await seen(Buffer.from("é"))).toBe("tcp é");
  expect(await seen(Body.of(Buffer.from("é")))).toBe("null é");
});

import { expect, test, vi } from "vitest";

test("CLIENT-5: in a Worker, a lock keeps its request alive until it has ended", async () => {
  const kept: Promise<unknown>[] = [];
  const { getBuiltinModule } = process;
  const workers = { waitUntil: (work: Promise<unknown>) => kept.push(work) };
  vi.stubGlobal("WebSocketPair", class {});
  vi.spyOn(process, "getBuiltinModule").mockImplementation((id: string) =>
    id === "cloudflare:workers" ? workers : getBuiltinModule(id),
  );
  const { connect } = await import("./worker.ts");
  const answer = Promise.withResolvers<void>();
  const fetch = async (): Promise<Response> => {
    await answer.promise;
    const headers = { "content-type": "application/problem+json" };
    return Response.json({ status: 403, code: "forbidden", detail: "" }, { status: 403, headers });
  };
  const locked = connect({ edges: ["http://a"], fetch }).lock("l", () => 1);
  expect(kept).toHaveLength(1);
  expect(await Promise.race([kept[0], Promise.resolve("pending")])).toBe("pending");
  answer.resolve();
  await expect(locked).rejects.toMatchObject({ code: "forbidden" });
  // The caller has the error, so the runtime must not report it again.
  await expect(kept[0]).resolves.toBeNull();
});

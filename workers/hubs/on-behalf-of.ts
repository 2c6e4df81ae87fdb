/** Attaches the caller's identity to every hub request. */
import type { Caller, Question } from "../../hub-core/hub/index.ts";
import type { StubOf } from "./hub-stub.ts";

/** `caller` is a function, because the stub may be created before the token is verified. */
export function onBehalfOf(stubOf: StubOf, caller: () => Caller): StubOf {
  return (hub) => {
    const stub = stubOf(hub);
    const signed = (question: Question): Question => ({ ...question, caller: caller() });
    return {
      ask: (question) => stub.ask(signed(question)),
      askAll: (questions) => stub.askAll(questions.map(signed)),
      gather: (counts) => stub.gather(counts),
      introduce: (hubs) => stub.introduce(hubs),
      fetch: (request) => stub.fetch(request),
    };
  };
}

/** The root component. It loads the session and renders the current view. */
import { useSignal } from "@preact/signals";
import type { ComponentType } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { linkTo, place, queryParam, replaceAddress } from "./address.ts";
import { answer, api, troubleOf } from "./api.ts";
import { followChanges } from "./event-history.ts";
import { firstView } from "./first-view.ts";
import { Frame } from "./frame.tsx";
import { forgetAll } from "./live.ts";
import { Empty } from "./parts/empty.tsx";
import { Notice } from "./parts/notice.tsx";
import { Waiting } from "./parts/waiting.tsx";
import { useDeclared, useOffered } from "./services.ts";
import { leave, session, token, visit } from "./session.ts";
import { SignIn } from "./sign-in/form.tsx";
import { type View, viewAt } from "./views.ts";

const AGAIN_MS = 2_000;

export function App() {
  const trouble = useSignal<ReturnType<typeof troubleOf> | null>(null);
  const attempt = useSignal(0);
  useEffect(() => {
    forgetAll();
    let retry: ReturnType<typeof setTimeout> | undefined;
    answer(api.session.$get()).then(
      (said) => {
        trouble.value = null;
        session.value = said;
      },
      (error) => {
        trouble.value = troubleOf(error);
        const { status, detail } = trouble.value;
        if (status === 403 && token.value !== null) leave(detail);
        else if (status !== 401) retry = setTimeout(() => attempt.value++, AGAIN_MS);
      },
    );
    return () => clearTimeout(retry);
  }, [visit.value, attempt.value]);

  if (session.value) return <Signed />;
  if (trouble.value?.status === 401) return <SignIn />;
  return <main class="alone">{trouble.value ? <Notice problem={trouble.value} /> : <Waiting />}</main>;
}

function Signed() {
  useEffect(() => {
    const leaving = new AbortController();
    void followChanges(leaving.signal);
    return () => leaving.abort();
  }, []);
  const view = viewAt(place.value.view);
  const name = view?.namedBy && queryParam(view.namedBy);
  return (
    <Frame current={view}>
      {view ? (
        <Shown key={`${view.path} ${name}`} view={view} title={name || view.title} />
      ) : place.value.view === "" ? (
        <Entrance />
      ) : (
        <header class="view-head">
          <h1>Page not found</h1>
          <p>Choose a view from the menu.</p>
        </header>
      )}
    </Frame>
  );
}

/** Replaces the address, so that the view stays when the federation's services change. */
function Entrance() {
  const declared = useDeclared();
  const offered = useOffered();
  const path = firstView(declared.data, offered.data) ?? ((declared.problem ?? offered.problem) && "map");
  useEffect(() => {
    const { view, query } = place.peek();
    if (path && view === "") replaceAddress(linkTo(path, Object.fromEntries(query)));
  }, [path]);
  return <Waiting />;
}

let hasArrived = false;

function Shown({ view, title }: { view: View; title: string }) {
  const loaded = useSignal<{ readonly Component: ComponentType } | null>(null);
  const isMissing = useSignal(false);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${title} · ${session.peek()?.federation} · MPREG`;
    // After navigation, focus the heading so that screen readers announce it. Skip this on the initial load.
    if (hasArrived) heading.current?.focus({ preventScroll: true });
    hasArrived = true;
    scrollTo(0, 0);
    view.load().then(
      ({ default: Component }) => {
        loaded.value = { Component };
      },
      () => {
        isMissing.value = true;
      },
    );
  }, [view]);
  // Contain a crash to this view.
  const [broken] = useErrorBoundary();
  const Component = loaded.value?.Component;
  return (
    <>
      <header class="view-head">
        <h1 ref={heading} tabIndex={-1}>
          {title}
        </h1>
        <p>{view.about}</p>
      </header>
      {isMissing.value && (
        <Empty title="This view could not be loaded">The page reloads as soon as an edge answers.</Empty>
      )}
      {broken ? (
        <Empty title="This view has crashed">{broken instanceof Error ? broken.message : String(broken)}</Empty>
      ) : (
        !isMissing.value && (Component ? <Component /> : <Waiting />)
      )}
    </>
  );
}

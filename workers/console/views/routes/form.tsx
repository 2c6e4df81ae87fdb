import { useLayoutEffect, useRef } from "preact/hooks";
import { setQuery } from "../../address.ts";
import { parsePlace } from "../../parts/place.ts";
import type { Planet } from "../../planet.ts";
import { useServices } from "../../services.ts";
import { FILTER_FIELDS, FILTER_NAMES, type Question } from "./ask.ts";

const STRATEGIES = {
  best: "best score",
  nearest: "nearest",
  least_loaded: "least loaded",
  weighted: "by weight",
} as const;

/** Each change updates the URL, which triggers a new route request. */
export function QuestionForm({ question, planet }: { question: Question; planet: Planet }) {
  const services = useServices() ?? [];
  const known = question.service && !services.includes(question.service) ? [question.service, ...services] : services;
  const set = (changes: Record<string, string | null>): void =>
    setQuery({ decision: null, ...changes }, { step: true });
  const isDetailed = FILTER_NAMES.some((name) => question[name]);
  const place = question.lat && question.lon ? `${question.lat}, ${question.lon}` : (question.from ?? "");
  const regions = [...new Set(planet.nodes.map(({ region }) => region))];
  return (
    <form class="question panel" onSubmit={(event) => event.preventDefault()}>
      <label>
        Service
        <select value={question.service ?? ""} onChange={({ currentTarget }) => set({ service: currentTarget.value })}>
          <option value="" disabled>
            choose one
          </option>
          {known.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <Field
        title="Client location"
        value={place}
        example="city, airport, region"
        list="places"
        onCommit={(text) => set(parsePlace(text))}
      />
      <datalist id="places">
        {regions.map((region) => (
          <option key={region} value={region} />
        ))}
      </datalist>
      <label>
        Strategy
        <select
          value={question.strategy ?? "best"}
          onChange={({ currentTarget }) =>
            set({ strategy: currentTarget.value === "best" ? null : currentTarget.value })
          }
        >
          {Object.entries(STRATEGIES).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <details open={isDetailed}>
        <summary>Filters</summary>
        <div>
          {FILTER_NAMES.map((name) => (
            <Field
              key={name}
              title={FILTER_FIELDS[name].title}
              value={question[name] ?? ""}
              example={FILTER_FIELDS[name].example}
              onCommit={(text) => set({ [name]: text || null })}
            />
          ))}
        </div>
      </details>
    </form>
  );
}

interface FieldProps {
  readonly title: string;
  readonly value: string;
  readonly example: string;
  readonly list?: string;
  readonly onCommit: (text: string) => void;
}

/** An uncontrolled input, so that re-rendering does not discard what the user is typing. */
function Field({ title, value, example, list, onCommit }: FieldProps) {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (input.current) input.current.value = value;
  }, [value]);
  return (
    <label>
      {title}
      <input
        ref={input}
        placeholder={example}
        list={list}
        onChange={({ currentTarget }) => onCommit(currentTarget.value)}
      />
    </label>
  );
}

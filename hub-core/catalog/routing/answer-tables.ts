/** Adds the cached values that only the API's answers need: explanations and the graph of hubs. */

import type { HubView } from "../../base/machine/catalog-view.ts";
import type { HubId } from "../../base/types.ts";
import { cellOf } from "../view/great-circle.ts";
import { BoundedCache } from "./cache.ts";
import { type PathTree, shortestPathTree } from "./dijkstra.ts";
import { type Explanation, explain } from "./explain.ts";
import { buildHubGraph, type HubGraph } from "./hub-graph.ts";
import { type ClientVantage, type LatencyModel, predict } from "./latency-model.ts";
import type { Position } from "./question.ts";
import { type Basis, RoutingTables } from "./routing-tables.ts";
import { removedBy } from "./rules.ts";

/** Bounds of the cached explanations. Each keeps its table alive, and an edge keeps its JSON text. */
const MAX_EXPLANATIONS = 256;
const MAX_EXPLAINED_ROWS = 4_096;

export class AnswerTables extends RoutingTables {
  readonly #explanations = new BoundedCache<Explanation>(MAX_EXPLANATIONS, MAX_EXPLAINED_ROWS);
  #graph: HubGraph | null = null;
  #graphOf: LatencyModel | null = null;
  #graphInputs: readonly object[] = [];

  get cached(): { readonly entries: number; readonly hits: number; readonly misses: number } {
    const { size, hits, misses } = this.cache;
    return { entries: size, hits, misses };
  }

  graph(): HubGraph {
    const model = this.model();
    if (this.#graph && this.#graphOf === model) return this.#graph;
    this.#graphOf = model;
    // Most changes of the model are callers' times, which the graph does not use.
    const inputs = [...this.view.hubs(), ...Array.from(this.view.links(), ({ record }) => record)];
    const before = this.#graphInputs;
    this.#graphInputs = inputs;
    if (this.#graph && inputs.length === before.length && inputs.every((input, i) => input === before[i]))
      return this.#graph;
    this.#graph = buildHubGraph(this.view);
    this.metrics.count("routing_rebuilds_total", 1, { of: "graph" });
    return this.#graph;
  }

  /** Returns the explanation that all decisions with this ranking and these tied rows share. */
  explanation(basis: Basis, equal: readonly number[], named: readonly number[] = []): Explanation {
    const borrowed = basis.verdicts.side ? named.filter((row) => removedBy(basis.table, basis.verdicts, row)) : [];
    // Tied rows are those below a cutoff score, so their number identifies them.
    const key = `${basis.id}/${equal.length}/${borrowed}`;
    const cached = this.#explanations.get(key);
    if (cached) return cached;
    // The explanation reads the table lazily, so later updates must go to a copy.
    this.table(basis.table.name).lend();
    const explanation = explain(basis, equal, borrowed);
    this.#explanations.set(key, explanation, basis.table.size);
    return explanation;
  }

  /** Returns the live hub with the lowest latency from the client, or null if there is none. */
  entryHub(position: Position): HubId | null {
    const graph = this.graph();
    const client = this.client(this.model(), position);
    client.entry ??= this.#nearest(graph.hubs, client.vantage);
    return graph.hubs[client.entry]?.hubId ?? null;
  }

  /** Shortest paths from a node of `graph()`. */
  tree(node: number): PathTree {
    const graph = this.graph();
    const key = `tree/${node}`;
    const cached = this.cache.get(key);
    if (cached?.kind === "tree" && cached.graph === graph) return cached.tree;
    const tree = shortestPathTree(graph.graph, node);
    this.cache.set(key, { kind: "tree", tree, graph }, graph.graph.nodes + 1);
    return tree;
  }

  /** Returns the index of the nearest hub, or -1 if there are no hubs. */
  #nearest(hubs: readonly HubView[], client: ClientVantage): number {
    let nearest = -1;
    let least = Infinity;
    hubs.forEach(({ coordinates }, i) => {
      const { ms } = predict(client, this.location(cellOf(coordinates)));
      if (ms < least) {
        least = ms;
        nearest = i;
      }
    });
    return nearest;
  }
}

/** `mpreg topology`: prints hubs, clusters and the measured links between them. */
import type { Command } from "commander";
import type { Topology } from "../../../../client/answers.ts";
import { callOk } from "../../../base/api.ts";
import { counted } from "../../../base/plural.ts";
import { print } from "../../output.ts";
import { longTable } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

export function topologyCommand(command: Command): Command {
  return withTarget(command)
    .option("--clusters", "include the clusters")
    .action(async (options: TargetOptions & { clusters?: boolean }) => {
      const target = await resolveTarget(options, "viewer");
      const topology = await callOk(target, ({ api }) => api.topology.$get());
      print(options.json, topology, () => graph(topology, options.clusters ?? false));
    });
}

function graph(topology: Topology, withClusters: boolean): string {
  const nodes = topology.nodes.filter((node) => withClusters || node.kind !== "cluster");
  const hubs = nodes.filter((node) => node.kind !== "cluster").length;
  const shown = new Set(nodes.map((node) => node.id));
  const edges = topology.edges.filter((edge) => shown.has(edge.from) && shown.has(edge.to));
  const percent = (value: number | null | undefined): string | null =>
    value === null || value === undefined ? null : `${Math.round(value * 1_000) / 10}%`;
  return [
    counted(hubs, "hub") + (withClusters ? ` and ${counted(nodes.length - hubs, "cluster")}` : ""),
    longTable(
      [
        { title: "id", value: (node) => node.id },
        { title: "kind", value: (node) => node.kind },
        { title: "region", value: (node) => node.region },
        { title: "state", value: (node) => node.state },
        { title: "position", value: ({ coordinates: at }) => `${at.latitude.toFixed(2)}, ${at.longitude.toFixed(2)}` },
      ],
      nodes,
    ),
    "",
    counted(edges.length, "link"),
    longTable(
      [
        { title: "from", value: (edge) => edge.from },
        { title: "to", value: (edge) => edge.to },
        { title: "rtt ms", value: (edge) => edge.rtt_ms?.toFixed(1), align: "right" },
        { title: "loss", value: (edge) => percent(edge.loss), align: "right" },
        { title: "utilisation", value: (edge) => percent(edge.utilisation), align: "right" },
      ],
      edges,
    ),
  ].join("\n");
}

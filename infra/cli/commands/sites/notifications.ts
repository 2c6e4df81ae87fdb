/** `mpreg notifications`: shows which messages arrived, and sends a test message. */
import type { Command } from "commander";
import { APPLY_WITHIN_MS } from "../../../../client/timeouts.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import type {
  Delivery,
  ListedReceiver,
  NotificationList,
} from "../../../../hub-core/services/notifications/answers.ts";
import { callOk } from "../../../base/api.ts";
import { EXIT, usageError } from "../../../base/errors.ts";
import { namespaceFilter } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { type Column, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { receiversAt, warnOfMissingReceivers } from "./missing-receivers.ts";

interface NotificationOptions extends TargetOptions {
  readonly namespace?: string;
}

const SHOWN_DELIVERIES = 20;

export function notificationsCommand(notifications: Command): Command {
  withTarget(notifications.command("list", { isDefault: true }).addOption(namespaceFilter()))
    .description("List the receivers and the latest deliveries.")
    .action(list);
  withTarget(
    notifications
      .command("test")
      .addOption(
        namespaceFilter("the namespace (default: the only one with receivers, or else the one named default)"),
      ),
  )
    .description("Send a test message, and exit with 1 unless it is delivered.")
    .argument("[receiver]", "name of the receiver (default: all)")
    .action(sendTest);
  return notifications;
}

async function list(options: NotificationOptions): Promise<void> {
  const query = { namespace: options.namespace };
  const listed = await callOk(await resolveTarget(options, "viewer"), ({ api }) => api.notifications.$get({ query }));
  print(options.json, listed, () => listText(listed));
  warnOfMissingReceivers(listed);
}

async function sendTest(name: string | undefined, options: NotificationOptions): Promise<void> {
  const target = await resolveTarget(options, "operator");
  const listed = await receiversAt(target);
  const json = { namespace: options.namespace ?? namespaceToTest(listed?.receivers ?? [], name), name };
  warnOfMissingReceivers(listed);
  const tested = await callOk(target, ({ api }) => api.notifications.test.$post({ header: {}, json }), {
    timeoutMs: APPLY_WITHIN_MS,
  });
  if (tested.deliveries.some(({ state }) => state !== "delivered")) process.exitCode = EXIT.failed;
  print(options.json, tested, () => tested.deliveries.map((each) => `${each.receiver}: ${resultOf(each)}`).join("\n"));
}

/** A test can page people, so it never goes to several namespaces. */
function namespaceToTest(receivers: readonly ListedReceiver[], name: string | undefined): string | undefined {
  const named = receivers.filter((each) => each.name === name);
  const namespaces = [...new Set((named.length > 0 ? named : receivers).map(({ namespace }) => namespace))];
  if (receivers.some(({ namespace }) => namespace === DEFAULT_NAMESPACE)) return undefined;
  if (namespaces.length <= 1) return namespaces[0];
  throw usageError(`the namespaces ${namespaces.join(", ")} have receivers: choose one with --namespace`);
}

function resultOf({ state, detail }: Delivery): string {
  // A second sentence says that a mail server has not accepted every recipient.
  return (state === "delivered" && !detail.includes(". ")) || detail === "" ? state : `${state}, ${detail}`;
}

function listText({ receivers, deliveries }: NotificationList): string {
  if (receivers.length === 0) return "no receivers: list them under notifications in a file, and run mpreg apply FILE";
  const isPlain = receivers.every(({ namespace }) => namespace === "default");
  const namespace: Column<{ readonly namespace: string }>[] = isPlain
    ? []
    : [{ title: "namespace", value: (one) => one.namespace }];
  const receiverColumns: Column<ListedReceiver>[] = [
    { title: "receiver", value: ({ name }) => name },
    ...namespace,
    { title: "type", value: ({ type }) => type },
    { title: "state", value: ({ state }) => state },
    { title: "waiting", value: ({ waiting }) => waiting, align: "right" },
  ];
  const deliveryColumns: Column<Delivery>[] = [
    { title: "time", value: ({ at }) => at },
    { title: "receiver", value: ({ receiver }) => receiver },
    ...namespace,
    { title: "attempts", value: ({ attempts }) => attempts, align: "right", spare: 1 },
    { title: "result", value: resultOf },
    { title: "message", value: ({ summary }) => summary },
  ];
  return [
    table(receiverColumns, receivers),
    receivers.flatMap(({ name, last_error }) => (last_error ? [`${name} is failing: ${last_error}`] : [])).join("\n"),
    deliveries.length > 0 ? table(deliveryColumns, deliveries.slice(0, SHOWN_DELIVERIES)) : "",
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

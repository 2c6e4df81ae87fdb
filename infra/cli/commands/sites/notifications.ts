/** `mpreg notifications`: shows which messages arrived, and sends a test message. */
import type { Command } from "commander";
import { APPLY_WITHIN_MS } from "../../../../client/timeouts.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import type {
  Delivery,
  ListedReceiver,
  NotificationList,
  NotificationTest,
} from "../../../../hub-core/services/notifications/answers.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { CommandError, EXIT } from "../../../base/errors.ts";
import { namespaceFilter } from "../../namespace-option.ts";
import { print, progress } from "../../output.ts";
import { type Column, namespaceColumn, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { receiversAt, warnOfMissingReceivers } from "./missing-receivers.ts";

interface NotificationOptions extends TargetOptions {
  readonly namespace?: string;
}

const SHOWN_DELIVERIES = 20;
/** Each test keeps a request open until its receivers have answered. */
const TESTED_AT_ONCE = 8;

export function notificationsCommand(notifications: Command): Command {
  withTarget(notifications.command("list", { isDefault: true }).addOption(namespaceFilter()))
    .description("List the receivers and the latest deliveries.")
    .action(list);
  withTarget(
    notifications
      .command("test")
      .addOption(namespaceFilter("only this namespace (default: every namespace with receivers)")),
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
  const namespaces = options.namespace === undefined ? namespacesToTest(listed, name) : [options.namespace];
  warnOfMissingReceivers(listed);
  const isSeveral = namespaces.length > 1;
  if (isSeveral) progress(`testing the namespaces ${namespaces.join(", ")}`);
  const tests = isSeveral ? await testAll(target, namespaces, name) : [await testIn(target, namespaces[0], name)];
  const deliveries = tests.flatMap((each) => each.deliveries);
  if (tests.length < namespaces.length || deliveries.some(({ state }) => state !== "delivered"))
    process.exitCode = EXIT.failed;
  const label = ({ receiver, namespace }: Delivery): string =>
    isSeveral && namespace !== DEFAULT_NAMESPACE ? `${receiver} in ${namespace}` : receiver;
  print(options.json, { ...tests[0], deliveries }, () =>
    deliveries.map((each) => `${label(each)}: ${resultOf(each)}`).join("\n"),
  );
}

/** Returns at least one namespace. If it lacks the receiver, the hub's refusal says how to add one. */
function namespacesToTest(listed: NotificationList | null, name: string | undefined): string[] {
  if (listed === null) {
    progress("warning: the receivers could not be listed, so only the namespace default is tested");
    return [DEFAULT_NAMESPACE];
  }
  const namespacesOf = (receivers: readonly ListedReceiver[]): string[] => [
    ...new Set(receivers.map(({ namespace }) => namespace)),
  ];
  const meant = namespacesOf(listed.receivers.filter((each) => each.name === (name ?? each.name)));
  // `event_id` in the JSON is that of the first test, which scripts expect to be the one in default.
  if (meant.length > 0) return meant.sort((a, b) => Number(b === DEFAULT_NAMESPACE) - Number(a === DEFAULT_NAMESPACE));
  const [first = listed.namespaces_without_receivers[0] ?? DEFAULT_NAMESPACE, second] = namespacesOf(listed.receivers);
  if (second === undefined) return [first];
  const known = listed.receivers.map((each) => `${each.name} in ${each.namespace}`).join(", ");
  const detail = `no namespace has a receiver ${name}. The receivers are ${known}`;
  throw new CommandError(detail, EXIT.failed, { status: 404, code: "receiver_unknown", detail });
}

/** Leaves out the namespaces whose test is refused, so that one refusal does not hide the other results. */
async function testAll(target: Target, namespaces: readonly string[], name?: string): Promise<NotificationTest[]> {
  const tests: NotificationTest[] = [];
  for (let from = 0; from < namespaces.length; from += TESTED_AT_ONCE) {
    const batch = namespaces.slice(from, from + TESTED_AT_ONCE).map((namespace) =>
      testIn(target, namespace, name).catch((error: unknown) => {
        if (!(error instanceof CommandError)) throw error;
        progress(`the test of the namespace ${namespace} has failed: ${error.message}`);
        return [];
      }),
    );
    tests.push(...(await Promise.all(batch)).flat());
  }
  return tests;
}

function testIn(target: Target, namespace: string | undefined, name: string | undefined): Promise<NotificationTest> {
  const input = { header: {}, json: { namespace, name } };
  return callOk(target, ({ api }) => api.notifications.test.$post(input), { timeoutMs: APPLY_WITHIN_MS });
}

function resultOf({ state, detail }: Delivery): string {
  // A second sentence says that a mail server has not accepted every recipient.
  return (state === "delivered" && !detail.includes(". ")) || detail === "" ? state : `${state}, ${detail}`;
}

function listText({ receivers, deliveries }: NotificationList): string {
  if (receivers.length === 0) return "no receivers: list them under notifications in a file, and run mpreg apply FILE";
  const namespace = namespaceColumn(receivers);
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

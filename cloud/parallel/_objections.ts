/** The reasons for which a parallel run fails even if its command has passed: a serial run might not have. */
import { eventsOf } from "./_events.ts";
import { LATER_RUNNER, type RunEvent, type RunSettings, type Use } from "./preload/run_folder.ts";

type Change = Extract<RunEvent, { type: "change" }>;

const READER_REMEDY =
  "Move that into the tests, remove it if it only cleans up, or leave out --parallel.";

/** A custom pool or runner has workers of its own, which the lifted settings let run at once. */
export function hasUnknownWorkers(events: readonly RunEvent[]): boolean {
  return eventsOf(events, "worker").length === 0 && eventsOf(events, "stranger").length > 1;
}

/** Tells whether `--isolate file` had no runner to work on. A runner that we know refuses by itself. */
function lacksIsolation(events: readonly RunEvent[], isolate: RunSettings["isolate"]): boolean {
  const hasNoRunner = eventsOf(events, "runner").length + eventsOf(events, "refusal").length === 0;
  return isolate === "file" && (hasNoRunner || hasUnknownWorkers(events));
}

/** Returns the changes to originals after which a runner still had tests running. The others are clean-ups. */
function changesDuringTests(events: readonly RunEvent[]): Change[] {
  return eventsOf(events, "change").filter((change) => {
    const later = events.slice(events.indexOf(change));
    return eventsOf(later, "testsEnd").some(({ runner }) => runner === change.runner);
  });
}

function describeReader(client: string, service: string, use: Use): string {
  const original = `the original ${service}, which has nothing that the tests wrote to their forks`;
  if (client === LATER_RUNNER) {
    return `${client} used ${original}. Give each runner its own groundwork run.`;
  }
  if (use === "wait") return `${client} waited for messages from ${original}. ${READER_REMEDY}`;
  if (use !== "hidden") return `${client} used ${original}. ${READER_REMEDY}`;
  return `${client} may have read ${original}. We cannot tell, since we do not read TLS, Kafka ` +
    "or gRPC. Close that connection before the tests, or leave out --parallel.";
}

/** Names the clients that have missed the tests' data in an original, or whose changes the tests have missed. */
function nameOutsiders(events: readonly RunEvent[]): string[] {
  const keyOf = ({ client, service }: { client: string; service: string }) =>
    `${client} ${service}`;
  const lines = new Map<string, string>();

  for (const [key, uses] of Map.groupBy(eventsOf(events, "original"), keyOf)) {
    // A client's last use says most. One that ends by cleaning has listed only what it cleans.
    const { client, service, use } = uses.at(-1)!;
    if (use !== "clean") lines.set(key, describeReader(client, service, use));
  }

  for (const [key, changes] of Map.groupBy(changesDuringTests(events), keyOf)) {
    if (lines.has(key)) continue;
    const { client, service } = changes[0]!;
    const verb = changes.some(({ isCertain }) => isCertain) ? "changed" : "may have changed";
    lines.set(
      key,
      `${client} ${verb} the original ${service} while tests ran on earlier forks of it. ` +
        "Let it finish before the tests, or leave out --parallel.",
    );
  }
  return [...lines.values()];
}

/** Names the declared orders that we could not keep. */
function nameBrokenOrders(events: readonly RunEvent[], isolate: RunSettings["isolate"]): string[] {
  const workers = eventsOf(events, "worker");
  return eventsOf(events, "order").flatMap(({ setting, runner }) => {
    const line = `${setting} orders the files, but they did not run one after another on one fork.`;
    if (isolate === "file") return `${line} Leave out --isolate file, and use --parallel=1.`;
    const isSplit = workers.some((worker) => worker.runner === runner && worker.running > 1);
    return isSplit ? `${line} Leave out --parallel.` : [];
  });
}

/** Returns a line for each reason, apart from the refusals. */
export function listObjections(
  events: readonly RunEvent[],
  isolate: RunSettings["isolate"],
): string[] {
  const lines: string[] = [];
  if (hasUnknownWorkers(events)) {
    lines.push(
      "The runner has workers of a kind that we do not know. They had no forks and shared the " +
        "services, so leave out --parallel.",
    );
  }
  if (lacksIsolation(events, isolate)) {
    lines.push("Cannot give each test file its own forks under this command.");
  }
  for (const { exitCode } of eventsOf(events, "crash")) {
    lines.push(
      `A test ended its process with exit code ${exitCode}, so some tests have no result.`,
    );
  }
  return [...lines, ...nameOutsiders(events), ...nameBrokenOrders(events, isolate)];
}

/** Tells whether the run must fail. A test may pass because of a refusal, if it expects an error. */
export function hasObjection(
  events: readonly RunEvent[],
  isolate: RunSettings["isolate"],
): boolean {
  return eventsOf(events, "refusal").length + listObjections(events, isolate).length > 0;
}

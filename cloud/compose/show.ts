/** The commands that only look: `ps`, `logs`, `port` and `config`. */
import process from "node:process";
import { formatTable } from "../../_internal/cli/table.ts";
import { systemClock } from "../../_internal/time.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import type { ContainerView, LogsRequest, ProjectEvent } from "../host/project_operations.ts";
import { forksAmong } from "./fork_names.ts";
import { resolvedDocument } from "./resolved.ts";
import { callerOf, type Invocation, openExisting, openTarget, withHost } from "./session.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const TEMPLATES = new URL("../container/commands/internal.ts", import.meta.url);
const UNITS = [["day", 86_400], ["hour", 3_600], ["minute", 60], ["second", 1]] as const;

/** The options of `ps`. */
export interface ListOptions {
  /** The states to show; all if it is empty. */
  readonly states: readonly string[];
  /** `table`, `json`, `ids`, `services`, or one of Go's templates. */
  readonly format: string;
}

/** The options of `config`. */
export interface ConfigOptions {
  readonly list: "services" | "volumes" | "networks" | "profiles" | "images" | undefined;
  readonly format: "yaml" | "json";
  readonly isQuiet: boolean;
  /** Whether variables stay as they are written. */
  readonly keepsVariables: boolean;
}

function printLines(lines: readonly string[]): void {
  for (const line of lines) console.log(line);
}

function timeSince(timeMs: number): string {
  const seconds = (systemClock.now() - timeMs) / 1_000;
  const unit = UNITS.find(([, size]) => seconds >= size);
  if (unit === undefined) return "Less than a second";
  const count = Math.floor(seconds / unit[1]);
  return `${count} ${unit[0]}${count === 1 ? "" : "s"}`;
}

function statusOf(view: ContainerView): string {
  const { state, status, startedMs, finishedMs, exitCode, health } = view;
  if (status === "restarting") return "Restarting";
  if (status === "paused") return `Up ${timeSince(startedMs!)} (Paused)`;
  if (state === "created") return "Created";
  if (state === "exited") return `Exited (${exitCode}) ${timeSince(finishedMs ?? startedMs!)} ago`;
  return `Up ${timeSince(startedMs!)}${health ? ` (${health})` : ""}`;
}

/** Returns a container with the fields that Compose has for it. */
function describe(view: ContainerView): Record<string, unknown> {
  const { id, spec, state, ports, createdMs, exitCode, health = "" } = view;
  return {
    Command: JSON.stringify(spec.command?.join(" ") ?? spec.server!.kind),
    CreatedAt: new Date(createdMs).toISOString().replace(/T(.{8}).*/, " $1 +0000 UTC"),
    ExitCode: exitCode,
    Health: health,
    ID: id.slice(0, 12),
    Image: spec.image,
    Labels: Object.entries(spec.labels).map(([name, value]) => `${name}=${value}`).join(","),
    Name: spec.name,
    Names: spec.name,
    Ports: ports.map(({ target, port }) => `${HOSTNAME}:${port}->${target}/tcp`).join(", "),
    Project: spec.project,
    Publishers: ports.map(({ target, port }) => (
      { URL: HOSTNAME, TargetPort: target, PublishedPort: port, Protocol: "tcp" }
    )),
    RunningFor: `${timeSince(createdMs)} ago`,
    Service: spec.service,
    State: view.status ?? state,
    Status: statusOf(view),
  };
}

async function formatList(views: readonly ContainerView[], format: string): Promise<string[]> {
  if (format === "ids") return views.map(({ id }) => id);
  if (format === "services") return views.map(({ spec }) => spec.service!);
  const items = views.map(describe);
  if (format === "json") return items.map((item) => JSON.stringify(item));
  if (format === "table") {
    const fields = ["Name", "Image", "Command", "Service", "RunningFor", "Status", "Ports"];
    const head = ["NAME", "IMAGE", "COMMAND", "SERVICE", "CREATED", "STATUS", "PORTS"];
    return [formatTable([head, ...items.map((item) => fields.map((field) => item[field]))])];
  }

  const templates: typeof import("../container/commands/internal.ts") = await import(
    TEMPLATES.href
  );
  const template = format.replace(/^table /, "");
  const lines = items.map((item) => templates.format(template, item));
  if (template === format) return lines;
  const head = template.replace(/\{\{\s*\.(\w+)\s*\}\}/g, (_, name) => name.toUpperCase());
  return [formatTable([head, ...lines].map((line) => line.split(/\t|\\t/)))];
}

export function ps(
  invocation: Invocation,
  named: readonly string[],
  { states, format }: ListOptions,
): Promise<number> {
  const target = openExisting(invocation);
  const forks = forksAmong(target, named);
  target.graph.select(named.filter((name) => !forks.has(name)));
  // Scripts take each name or ID for that of a service.
  const withForks = forks.size > 0 || format === "table";
  return withHost(target, "look", async (operations, caller) => {
    const views = (await operations.list({ project: target.name, withForks }, caller))
      .filter(({ spec }) => named.length === 0 || named.includes(spec.service!))
      .filter(({ state, status = state }) => states.length === 0 || states.includes(status))
      .sort((a, b) => a.spec.name < b.spec.name ? -1 : 1);
    printLines(await formatList(views, format));
  });
}

/** Returns a function that prints the output of services as Compose does. */
export function linePrinter(
  services: readonly string[],
  flags: Readonly<Record<"no-log-prefix" | "timestamps", boolean>>,
): (event: ProjectEvent) => void {
  const width = Math.max(...services.map(({ length }) => length)) + "-1 ".length;
  return (event) => {
    if (event.type !== "output") return;
    const prefix = flags["no-log-prefix"] ? "" : `${`${event.service}-1`.padEnd(width)} | `;
    const time = flags.timestamps ? `${new Date(event.timeMs).toISOString()} ` : "";
    process.stdout.write(`${prefix}${time}${event.text}\n`);
  };
}

export function logs(
  invocation: Invocation,
  named: readonly string[],
  range: Pick<LogsRequest, "tail" | "sinceMs" | "until">,
  flags: Parameters<typeof linePrinter>[1],
): Promise<number> {
  const target = openExisting(invocation);
  const services = target.graph.select(named);
  return withHost(target, "look", async (operations, { signal }) => {
    const caller = callerOf(target, signal, linePrinter(services, flags));
    await operations.logs({ project: target.name, services, ...range }, caller);
  });
}

export function port(invocation: Invocation, service: string, targetPort: number): Promise<number> {
  const target = openExisting(invocation);
  target.graph.fieldOf(service);
  return withHost(target, "look", async (operations, caller) => {
    const views = await operations.list({ project: target.name }, caller);
    const view = views.find(({ spec, state }) => spec.service === service && state === "running");
    if (view === undefined) throw new Error(`service "${service}" is not running`);

    const open = view.ports.find(({ target }) => target === targetPort);
    if (open === undefined) {
      throw new Error(`no port ${targetPort}/tcp for container ${view.spec.name}`);
    }
    console.log(`${HOSTNAME}:${open.port}`);
  });
}

export async function config(
  invocation: Invocation,
  named: readonly string[],
  { list, format, isQuiet, keepsVariables }: ConfigOptions,
): Promise<void> {
  const { project, graph, name } = openTarget(invocation);
  if (list === "profiles") {
    return printLines([...new Set(graph.names.flatMap((one) => graph.profilesOf(one)))].sort());
  }
  const names = graph.withDependencies(graph.select(named));
  const document = resolvedDocument(project, names, keepsVariables);
  if (isQuiet) return;
  if (list === "images") {
    const services = Object.entries(document["services"] as Record<string, { image?: string }>);
    return printLines(services.map(([service, { image }]) => image ?? `${name}-${service}`));
  }
  if (list !== undefined) return printLines(Object.keys(document[list] ?? {}));

  // The output is a Compose file again, in which a dollar sign would begin a variable.
  const escape = (_: string, value: unknown) =>
    typeof value === "string" && !keepsVariables ? value.replaceAll("$", "$$$$") : value;
  const json = JSON.stringify(document, escape, 2);
  if (format === "json") return console.log(json);
  const { stringify } = await import("@std/yaml");
  console.log(stringify(JSON.parse(json), { lineWidth: -1 }).trimEnd());
}

/** MONITOR: every command as a line of text. */
import { type Activity, MAX_ACTIVITY_TEXT } from "../common/activity.ts";
import { type Clock, nowMicros, systemClock } from "../../_internal/time.ts";
import { STACK_LIBRARY } from "./_timing.ts";
import type { Client } from "./_client.ts";
import type { Command } from "./_command.ts";
import { FLAG } from "./_flags.ts";
import { quote } from "./_quote.ts";
import type { Output } from "./_output.ts";

/** The parts of the engine that MONITOR needs. */
export interface MonitorHost {
  readonly clock: Clock;
  readonly monitors: ReadonlySet<Client>;
  readonly output: Pick<Output, "pushRaw">;
}

/** Returns the position from which a request may hold a password. */
function firstSecret({ name }: Command, args: readonly string[]): number {
  if (name === "auth" || name === "hello") return 1;
  const at = name === "migrate" ? args.findIndex((arg, i) => i > 5 && /^auth2?$/i.test(arg)) : -1;
  return at < 0 ? args.length : at + 1;
}

/** Shows a command to the clients that run MONITOR. */
export function showToMonitors(
  engine: MonitorHost,
  client: Client,
  command: Command,
  args: readonly string[],
): void {
  if ((command.flags & (FLAG.skipMonitor | FLAG.admin)) !== 0) return;
  const secretFrom = firstSecret(command, args);
  const micros = nowMicros(engine.clock);
  const fraction = String(micros % 1e6).padStart(6, "0");
  let line = `+${Math.floor(micros / 1e6)}.${fraction} [${client.db.index} ${
    client.transport?.peer ?? "lua"
  }]`;
  args.forEach((arg, i) => line += ` ${quote(i >= secretFrom ? "(redacted)" : arg)}`);
  line += "\r\n";
  for (const monitor of engine.monitors) {
    if (monitor !== client) engine.output.pushRaw(monitor, line);
  }
}

/** Commands that may carry a password. */
const HAS_SECRETS = /^(?:auth|hello|migrate|acl|config|sentinel)$/i;
const MAX_SHOWN_ARGUMENTS = 100;

/** Runs a request, and records it for the console with its time and its error. */
export function executeWatched(
  engine: {
    dispatcher: { execute(client: Client, args: string[]): void };
    stats: { lastError: string };
  },
  activity: Activity,
  client: Client,
  args: string[],
): void {
  const shown = HAS_SECRETS.test(args[0]!) ? [args[0]!, "(redacted)"] : args;
  const words = shown.slice(0, MAX_SHOWN_ARGUMENTS).map((arg) => arg.slice(0, MAX_ACTIVITY_TEXT))
    .map((arg) => /^[!#-[\]-~]+$/.test(arg) ? arg : quote(arg));
  const startMs = systemClock.monotonic();
  engine.dispatcher.execute(client, args);
  if (client.libName === STACK_LIBRARY) return;
  activity.record({
    text: words.join(" ") + (args.length > MAX_SHOWN_ARGUMENTS ? " …" : ""),
    client: `${client.name || client.transport?.peer} db${client.db.index}`,
    durationMs: client.blocked === null ? systemClock.monotonic() - startMs : undefined,
    error: client.errors > 0 ? engine.stats.lastError : undefined,
  });
}

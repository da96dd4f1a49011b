/**
 * `groundwork <command> …`: every command line of the package under one name. It loads only the one
 * that it runs.
 *
 * @module
 */
import { noteIgnoredSignals } from "../_internal/cli/ignored_signals.ts";
import { systemClock } from "../_internal/time.ts";
import { denoCommand } from "./_deno_command.ts";
import { installedName } from "./_installed_name.ts";
import { main } from "./_main.ts";

const PARENT_CHECK_MS = 500;

/** The words that the user typed to get here; npm's `groundwork` passes them on. */
function typedCommand(): string | undefined {
  const name = "GROUNDWORK_COMMAND";
  const mayRead = Deno.permissions.querySync({ name: "env", variable: name }).state === "granted";
  const typed = mayRead ? Deno.env.get(name) : undefined;
  // A program that this one starts may be called in another way.
  if (typed !== undefined) Deno.env.delete(name);
  return typed;
}

/** npm's `groundwork` cannot pass SIGKILL on, which would leave a server with its ports and its lock. */
function stopWithParent(): void {
  const parent = Deno.ppid;
  const timer = systemClock.every(PARENT_CHECK_MS, () => {
    if (Deno.ppid === parent) return;
    timer.cancel();
    Deno.kill(Deno.pid, "SIGTERM");
  });
  timer.unref();
}

if (import.meta.main) {
  noteIgnoredSignals();
  const typed = typedCommand();
  if (typed !== undefined) stopWithParent();

  const program = typed ?? installedName(import.meta.url) ?? denoCommand(import.meta.url);
  Deno.exit(await main(Deno.args, program));
}

/** Sees to it that a child leaves no process behind when it fails, or when this program is stopped. */
import { isIgnored, noteIgnoredSignals } from "../../_internal/cli/ignored_signals.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { ProcessTree } from "./_process_tree.ts";

/** The exit code after each signal, as in a shell. */
const EXIT_CODES = [["SIGHUP", 129], ["SIGINT", 130], ["SIGTERM", 143]] as const;
/** A server is missed if the program that started it lives for less than this. */
const REFRESH_MS = 1_000;

const trees = new Set<ProcessTree>();
let isListening = false;
/** Never settles, since the program ends with it. */
let stopping: Promise<never> | undefined;

// A signal that the parent has us ignore stays ignored.
noteIgnoredSignals();

async function stop(exitCode: number): Promise<never> {
  // Another job may start a child meanwhile.
  while (trees.size > 0) {
    const ending = [...trees];
    trees.clear();
    await Promise.all(ending.map((tree) => tree.end()));
  }
  Deno.exit(exitCode);
}

function listen(): void {
  if (isListening) return;
  isListening = true;

  for (const [signal, exitCode] of EXIT_CODES) {
    Deno.addSignalListener(signal, () => {
      if (!isIgnored(signal)) stopping ??= stop(exitCode);
    });
  }
}

/**
 * Starts a command. If it fails, `status` resolves when its descendants have been ended. After SIGHUP,
 * SIGINT or SIGTERM, it never resolves: the descendants are ended, and then this program.
 *
 * Without `ps`, as on Windows, it only starts the command.
 */
export function supervise(
  command: Deno.Command,
): { child: Deno.ChildProcess; status: Promise<Deno.CommandStatus> } {
  const isPossible = Deno.build.os !== "windows" && isInstalled("ps");
  if (isPossible) listen();

  const child = command.spawn();
  return { child, status: isPossible ? follow(child) : child.status };
}

async function follow(child: Deno.ChildProcess): Promise<Deno.CommandStatus> {
  const tree = new ProcessTree(child.pid);
  trees.add(tree);
  const timer = setInterval(() => tree.refresh(), REFRESH_MS);

  const status = await child.status;
  clearInterval(timer);
  tree.forgetRoot();
  if (!status.success) await tree.end();

  await stopping;
  trees.delete(tree);
  return status;
}

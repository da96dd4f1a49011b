import process from "node:process";
import { isWindows } from "../../_internal/platform.ts";

async function outputOf(program: string, ...args: string[]): Promise<string> {
  const { success, stdout } = await new Deno.Command(program, { args }).output();
  if (!success) throw new Error(`${program} failed`);
  return new TextDecoder().decode(stdout);
}

function terminate(pid: number): void {
  try {
    process.kill(pid, "SIGTERM");
  } catch {
    // It has ended by itself.
  }
}

/**
 * Asks a process and all its descendants to end. Resolves to false if only the process itself could be told.
 *
 * A process group would be simpler, but would cut the command off from the terminal, and from the signals that
 * are sent to this program's group.
 */
export async function endProcessTree(root: number): Promise<boolean> {
  try {
    if (isWindows()) {
      await outputOf("taskkill", "/pid", String(root), "/t", "/f");
      return true;
    }
    const listing = await outputOf("ps", "-A", "-o", "pid=", "-o", "ppid=");
    const children = Map.groupBy(
      listing.matchAll(/(\d+) +(\d+)/g),
      ([, , parent]) => Number(parent),
    );
    const tree = new Set([root]);
    for (const pid of tree) {
      for (const [, child] of children.get(pid) ?? []) tree.add(Number(child));
    }
    tree.forEach(terminate);
    return true;
  } catch {
    terminate(root);
    return false;
  }
}

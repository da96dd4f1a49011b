/** Passes on the log of a running server, and its end. */
import type { DriverContext } from "../runtime/driver.ts";
import { reportExit } from "../runtime/server_exits.ts";
import type { Child } from "./_child.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";

/** @param kind The name of the service's definition, and of its main door. */
export function watch(
  kind: string,
  child: Child,
  context: DriverContext<InstalledSettings, Copy>,
): void {
  const { settings, data, doors, stack, print } = context;
  // A container's log has the lines of the start from its host, which clients count.
  if (stack === undefined) print?.(`${child.lastLines().join("\n")}\n`);
  child.onOutput = print;

  const name = settings.installed?.name ?? kind;
  const server = `${data === undefined ? name : `a fork of ${name}`} on port ${doors.portOf(kind)}`;
  void child.ended.then((code) => {
    if (child.unexpectedExit === undefined) return;

    reportExit(`${server} ${child.unexpectedExit}`, child.lastLines());
    context.ended(code === 0 ? "shutdown" : "failure");
  });
}

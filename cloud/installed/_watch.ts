/** Passes on the log of a running server, and reports its end, a crash and a full disk. */
import { dirname } from "node:path";
import type { DriverContext } from "../drivers/driver.ts";
import { tellRun } from "../drivers/refusals.ts";
import { reportExit, reportOnce } from "../drivers/server_exits.ts";
import type { Child } from "./_child.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";
import { adviseSpace, showsFullDisk } from "./_full_disk.ts";

/** PostgreSQL outlives one of its processes, but closes every connection. */
const CRASH = /LOG: .*terminating any other active server processes/;
/** Redis follows the cause of a crash with hundreds of lines. */
const CRASH_CAUSE = / # +(?:\w+ \S+ crashed by signal|==> |Guru Meditation)/;
const MAX_CAUSES = 4;

/**
 * @param kind The name of the service's definition, and of its main door.
 * @param onLine Hears each further line of the log.
 */
export function watch(
  kind: string,
  child: Child,
  context: DriverContext<InstalledSettings, Copy>,
  onLine?: (line: string) => void,
): void {
  const { settings, data, doors, stack, print } = context;
  // A container's log has the lines of the start from its host, which clients count.
  if (stack === undefined) print?.(`${child.lastLines().join("\n")}\n`);

  const name = settings.installed?.name ?? kind;
  const server = `${data === undefined ? name : `a fork of ${name}`} on port ${doors.portOf(kind)}`;
  const causes: string[] = [];
  child.onOutput = (text) => {
    print?.(text);
    for (const line of text.split("\n")) {
      onLine?.(line);
      if (CRASH.test(line)) reportExit(`${server} crashed`, child.lastLines(line));
      if (CRASH_CAUSE.test(line) && causes.length < MAX_CAUSES) causes.push(line);
      if (showsFullDisk(line, child.cwd)) {
        tellRun({ type: "knownCause" });
        reportOnce(`${name} has run out of space in ${dirname(child.cwd)}. ${adviseSpace()}`);
      }
    }
  };

  void child.ended.then((code) => {
    if (child.unexpectedExit === undefined) return;

    reportExit(`${server} ${child.unexpectedExit}`, causes.length > 0 ? causes : child.lastLines());
    context.ended(code === 0 ? "shutdown" : "failure");
  });
}

/**
 * The ports of this machine that lead to an installed PostgreSQL of a test run. Servers are on several threads and
 * in several processes, so each marks its ports with empty files in its workspace.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isPortAllowed } from "../drivers/allowed_ports.ts";
import type { DriverContext } from "../drivers/driver.ts";
import { findListener } from "../drivers/socket_owners.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";
import type { LinkRules } from "./_link_ports.ts";
import type { Postmaster } from "./_postmaster.ts";
import { type Workspace, WORKSPACE_PREFIX } from "./_workspace.ts";

type Context = DriverContext<InstalledSettings, Copy>;

const { process } = globalThis;

/** No system chooses a lower one as a free port. */
const LOWEST_FREE_PORT = 32_768;

function markOf(root: string, port: number): string {
  return join(root, `port.${port}`);
}

function isMarked({ root }: Workspace, port: number): boolean {
  const parent = dirname(root);
  return readdirSync(parent).some((name) =>
    name.startsWith(WORKSPACE_PREFIX) && existsSync(markOf(join(parent, name), port))
  );
}

/** Marks a server's ports until the result is disposed of. A fork's published ports are its original's. */
export function markPorts({ root }: Workspace, { doors, settings, data }: Context): Disposable {
  const published = data === undefined ? settings.installed?.publishedPorts ?? [] : [];
  const marks = [doors.portOf(POSTGRES.name), ...published].flatMap((port) =>
    port ? markOf(root, port) : []
  );

  for (const mark of marks) writeFileSync(mark, "");
  return { [Symbol.dispose]: () => marks.forEach((mark) => rmSync(mark, { force: true })) };
}

/** A host tells no server which free ports it has published. Only Linux tells whose such a port is. */
function mayBePublished(port: number, { settings }: Context): boolean {
  if (settings.installed?.publishedPorts === undefined) return false;
  return process.platform === "linux"
    ? findListener(port) === process.pid
    : port >= LOWEST_FREE_PORT;
}

export function linkRulesOf(
  workspace: Workspace,
  { port: ownPort, usualPort }: Postmaster,
  context: Context,
): LinkRules {
  return {
    name: context.settings.installed?.name,
    port: ownPort,
    usualPort,
    mayReach: (port) =>
      port === ownPort || isPortAllowed(port) || isMarked(workspace, port) ||
      mayBePublished(port, context),
  };
}

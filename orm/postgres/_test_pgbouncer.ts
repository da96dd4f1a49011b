/** Starts the `pgbouncer` in `PATH` in front of a test's PostgreSQL. */
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { identityOf } from "./_test_process.ts";

/** The program's path, if it is installed. */
export const PGBOUNCER: string | undefined = findProgram("pgbouncer");

/** A running PgBouncer. Disposing of it kills it. */
export interface PgBouncer extends AsyncDisposable {
  /** The server's URL, with the pooler's port. */
  readonly url: string;
  readonly port: number;
  readonly pid: number;
}

/**
 * Starts a pooler in transaction mode for all databases of a server on 127.0.0.1. `settings` go
 * into its `[pgbouncer]` section; with `listen_port`, it replaces a pooler that was stopped.
 */
export async function startPgBouncer(
  serverUrl: string,
  settings: Record<string, string | number> = {},
): Promise<PgBouncer> {
  const url = new URL(serverUrl);
  const port = Number(settings.listen_port ?? freePort());
  const lines = Object.entries({
    listen_addr: "127.0.0.1",
    listen_port: port,
    unix_socket_dir: "",
    auth_type: "trust",
    auth_file: "users.txt",
    admin_users: url.username,
    pool_mode: "transaction",
    logfile: "log",
    ...settings,
  }).map(([name, value]) => `${name} = ${value}\n`);

  const folder = temporaryFolder();
  const identity = await identityOf(folder.path);
  if (identity.uid !== undefined) Deno.chownSync(folder.path, identity.uid, identity.gid!);
  Deno.writeTextFileSync(`${folder.path}/users.txt`, `"${url.username}" "${url.password}"\n`);
  Deno.writeTextFileSync(
    `${folder.path}/pgbouncer.ini`,
    `[databases]\n* = host=127.0.0.1 port=${url.port}\n[pgbouncer]\n${lines.join("")}`,
  );

  const args = ["--quiet", "pgbouncer.ini"];
  const child = new Deno.Command(PGBOUNCER!, { ...identity, args, stdin: "null" }).spawn();
  let isRunning = true;
  const ended = child.status.then(() => {
    isRunning = false;
    folder[Symbol.dispose]();
  });
  const stop = () => {
    if (isRunning) child.kill("SIGKILL");
    return ended;
  };

  try {
    const probe = await eventually(() => Deno.connect({ hostname: "127.0.0.1", port }));
    probe.close();
  } catch (error) {
    await stop();
    throw error;
  }

  url.port = String(port);
  return { url: url.href, port, pid: child.pid, [Symbol.asyncDispose]: stop };
}

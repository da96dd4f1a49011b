/** Starts the PostgreSQL from which a case is recorded: a new cluster in a temporary folder. */
import { connect } from "node:net";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { identityOf } from "../../orm/postgres/_test_process.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { run } from "../../orm/testdata/run.ts";
import { DATABASE, type Server } from "./_test_cases.ts";

const SETTINGS = {
  listen_addresses: "127.0.0.1",
  unix_socket_directories: "",
  timezone: "UTC",
  fsync: "off",
  autovacuum_naptime: "1d",
  wal_level: "logical",
  max_prepared_transactions: 10,
};

async function programsOf(version: number, folders = ""): Promise<string> {
  for (const folder of folders.split(":").filter(Boolean)) {
    const banner = await run(`${folder}/postgres`, ["--version"]);
    if (banner.includes(`(PostgreSQL) ${version}.`)) return folder;
  }
  throw new Error(
    `Add the folder of the programs of PostgreSQL ${version} to GROUNDWORK_INCUMBENT`,
  );
}

/** `folders` are those of the programs of several versions, separated by colons. */
export async function startPostgres(
  { version, locale = "C.UTF-8" }: { version: number; locale?: string },
  folders: string | undefined,
): Promise<Server> {
  const programs = await programsOf(version, folders);
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(temporaryFolder());
  const identity = await identityOf(path);
  if (identity.uid !== undefined) await Deno.chown(path, identity.uid, identity.gid!);
  const call = (program: string, ...args: string[]) =>
    run(`${programs}/${program}`, args, identity);

  await call("initdb", "-Ddata", "-Upostgres", "-Atrust", "--no-sync", `--locale=${locale}`);
  const port = freePort();
  const plugins = version >= 18 && { output_plugin_libraries: "pgoutput, test_decoding, wal2json" };
  const lines = Object.entries({ ...SETTINGS, ...plugins, port })
    .map(([name, value]) => `${name} = '${value}'\n`);
  await Deno.writeTextFile(`${path}/data/postgresql.conf`, lines.join(""), { append: true });

  await call("pg_ctl", "-Ddata", "--log=log", "start");
  stack.defer(async () => void await call("pg_ctl", "-Ddata", "--mode=immediate", "stop"));
  await call("createdb", "--host=127.0.0.1", `--port=${port}`, "-Upostgres", DATABASE);
  return Object.assign(stack.move(), {
    socket: () => connect({ host: "127.0.0.1", port, noDelay: true }),
  });
}

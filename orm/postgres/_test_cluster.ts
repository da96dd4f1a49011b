/**
 * A private PostgreSQL server for tests, started once for each test process.
 *
 * Test files run in separate module graphs within one process, so what they share is on disk: a
 * folder named after the process. A watcher outside the process ends the server and removes the
 * folder once the process is gone, however it ended.
 *
 * With `GROUNDWORK_POSTGRES=engine` the server is the SQL engine of `servers/postgres` instead.
 *
 * @module
 */
import { dirname } from "@std/path";
import process from "node:process";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import type { Engine, EngineServerOptions } from "../../servers/postgres/mod.ts";
import { denoRun } from "../testdata/deno_run.ts";
import { run } from "../testdata/run.ts";
import { identityOf } from "./_test_process.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

export { freePort, identityOf };

/** A running server that tests may do anything with. */
export interface TestCluster {
  /** The server's port on 127.0.0.1. */
  readonly port: number;
  /** The folder of the Unix socket `.s.PGSQL.<port>`; empty where the server is somebody else's. */
  readonly socketDirectory: string;
  /** The file of the authority that signed the server's certificate; empty as above. */
  readonly caFile: string;
  /** The superuser's URL without TLS, on the database `postgres`. */
  readonly url: string;
  /** The superuser's name and password. */
  readonly user: string;
  readonly password: string;
  /** Whether the server is the private one, with the roles and certificates described below. */
  readonly isPrivate: boolean;
  /** Set where the server is an engine in this process; see {@linkcode serverTest}. */
  readonly isInProcess?: boolean;
  /** Makes an empty database and gives its URL (superuser, `sslmode=disable`). */
  createDatabase(): Promise<string>;
  /** Starts a standby of the private server, with the same roles, on a port of its own. */
  startStandby(): Promise<SecondServer>;
  /** Starts a server that has nothing to do with the first, with the same roles. */
  startOther(): Promise<SecondServer>;
  /** Runs a script as superuser over the Unix socket with `psql`. */
  psql(script: string, database?: string): Promise<string>;
}

/** A second server. */
export interface SecondServer {
  /** Its port on 127.0.0.1. */
  readonly port: number;
  /** Ends it and removes its files; a second call does nothing. */
  stop(): Promise<void>;
}

/**
 * Roles of the private cluster besides the superuser `postgres` (password `postgres`, SCRAM):
 * `gw_scram` (SCRAM, password `pencil`), `gw_md5` (MD5, `md5 secret`), `gw_clear` (password in
 * clear, `clear secret`), `gw_trust` (none), `gw_tls` (SCRAM over TLS only, `pencil`), `gw_prep`
 * (SCRAM; its password needs SASLprep) and `gw_cert` (the certificate `client.crt` beside `caFile`).
 */
const SETUP = `
ALTER ROLE postgres PASSWORD 'postgres';
CREATE ROLE gw_scram LOGIN PASSWORD 'pencil';
CREATE ROLE gw_trust LOGIN;
CREATE ROLE gw_cert LOGIN;
CREATE ROLE gw_tls LOGIN PASSWORD 'pencil';
CREATE ROLE gw_clear LOGIN PASSWORD 'clear secret';
CREATE ROLE gw_prep LOGIN PASSWORD U&'I\\00ADX \\2168';
SET password_encryption = 'md5';
CREATE ROLE gw_md5 LOGIN PASSWORD 'md5 secret';
`;

/** The first three rules are for the tests of the npm package `postgres`. */
const HBA = `
local   postgres_js_test postgres_js_test                  trust
host    postgres_js_test postgres_js_test     127.0.0.1/32 trust
host    postgres_js_test postgres_js_test_md5 127.0.0.1/32 md5
local   all all                  scram-sha-256
host    all gw_md5   127.0.0.1/32 md5
host    all gw_clear 127.0.0.1/32 password
host    all gw_trust 127.0.0.1/32 trust
hostssl all gw_cert  127.0.0.1/32 cert
hostssl all gw_tls   127.0.0.1/32 scram-sha-256
hostnossl all gw_tls 127.0.0.1/32 reject
host    all all      127.0.0.1/32 scram-sha-256
host    replication all 127.0.0.1/32 scram-sha-256
`;

/** Whether the server is the SQL engine. */
export const onEngine: boolean = setting("GROUNDWORK_POSTGRES") === "engine";

/**
 * Ends the servers when the process with the pid `$1` is gone; `$2` is the folder. It looks seldom,
 * since each look starts a program.
 */
const WATCHER = `
while kill -0 "$1" 2>/dev/null; do sleep 2; done
for file in "$2"/*/postmaster.pid "$2"/*/data/postmaster.pid; do
  pid=$(head -n 1 "$file" 2>/dev/null)
  if [ -n "$pid" ]; then
    kill -INT "$pid"
    n=0
    while kill -0 "$pid" 2>/dev/null && [ $n -lt 50 ]; do sleep 0.1; n=$((n+1)); done
  fi
done
rm -rf "$2"
`;

/** Where the server's programs are: `GROUNDWORK_POSTGRES_BIN`, the newest of Debian's folders, or PATH. */
export function findPrograms(): string | undefined {
  const chosen = setting("GROUNDWORK_POSTGRES_BIN");
  if (chosen) return chosen;
  const candidates: string[] = [];
  try {
    const versions = [...Deno.readDirSync("/usr/lib/postgresql")].map((entry) => entry.name);
    versions.sort((a, b) => Number(b) - Number(a));
    candidates.push(...versions.map((version) => `/usr/lib/postgresql/${version}/bin`));
  } catch {
    // Not a Debian system.
  }
  const initdb = findProgram("initdb");
  if (initdb !== undefined) candidates.push(dirname(initdb));
  return candidates.find((folder) => {
    try {
      return Deno.statSync(`${folder}/initdb`).isFile && Deno.statSync(`${folder}/postgres`).isFile;
    } catch {
      return false;
    }
  });
}

async function startStandby(
  folder: string,
  primary: number,
  programs: string,
): Promise<SecondServer> {
  const identity = await identityOf(folder);
  const port = freePort();
  const data = `standby_${port}`;
  const from = ["-h", "127.0.0.1", "-p", String(primary), "-U", "postgres"];
  await run(
    `${programs}/pg_basebackup`,
    [...from, "-D", data, "-R", "-X", "stream", "-c", "fast", "--no-sync"],
    {
      ...identity,
      env: { PGPASSWORD: "postgres" },
    },
  );
  // The tests of guards leave such a tablespace in the primary, with which a standby would not start.
  const settings = `port = ${port}\nallow_in_place_tablespaces = on\n`;
  await Deno.writeTextFile(`${folder}/${data}/postgresql.auto.conf`, settings, { append: true });
  const quiet = { ...identity, stdout: "null", stderr: "null" } as const;
  const control = ["-D", data, "-w", "-t", "60", "-s"];
  const log = `${folder}/${data}.log`;
  await run(`${programs}/pg_ctl`, [...control, "-l", log, "start"], quiet).catch(async (error) => {
    throw new Error(`${error.message}\n${await Deno.readTextFile(log)}`);
  });
  let stopped: Promise<void> | undefined;
  const stop = async () => {
    await run(`${programs}/pg_ctl`, [...control, "-m", "immediate", "stop"], quiet);
    await Deno.remove(`${folder}/${data}`, { recursive: true });
  };
  return { port, stop: () => stopped ??= stop() };
}

/** Writes an authority, a certificate for `localhost` and 127.0.0.1, and one for a client. */
function writeCertificates(folder: string, { uid, gid }: Deno.CommandOptions): void {
  const authority = new TestAuthority();
  const server = authority.issue("localhost", ["localhost", "127.0.0.1"]);
  const client = authority.issue("gw_cert");
  const files = {
    "ca.crt": authority.cert,
    "server.crt": server.cert,
    "server.key": server.key,
    "client.crt": client.cert,
    "client.key": client.key,
  };
  for (const [name, text] of Object.entries(files)) {
    Deno.writeTextFileSync(`${folder}/${name}`, text, { mode: 0o600 });
    if (uid !== undefined) Deno.chownSync(`${folder}/${name}`, uid, gid!);
  }
}

/** The engine's process leaves its pid where PostgreSQL does, for the watcher. */
async function startEngine(folder: string, programs: string): Promise<number> {
  writeCertificates(folder, {});
  await Deno.mkdir(`${folder}/data`);
  await Deno.writeTextFile(`${folder}/hba`, HBA);
  const port = freePort();
  const serve = `postgres serve --port ${port} --password postgres --socket-dir . --hba hba ` +
    "--tls-cert server.crt --tls-key server.key --tls-ca ca.crt";
  // A job started with `&` would ignore the watcher's SIGINT.
  const launch =
    `setsid -f sh -c 'echo $$ >data/postmaster.pid; exec "$@"' sh "$@" ${serve} </dev/null >log 2>&1
    until grep -qE 'Listening|Cannot|See |error' log; do sleep 0.1; done; cat log; grep -q Listening log`;
  await run("sh", ["-c", launch, "sh", ...denoRun("../cli.ts", import.meta)], { cwd: folder });
  await describe(folder, port, programs).psql(SETUP);
  return port;
}

async function start(folder: string, programs: string): Promise<number> {
  const identity = await identityOf(folder);
  if (identity.uid !== undefined) await Deno.chown(folder, identity.uid, identity.gid!);
  if (onEngine) return await startEngine(folder, programs);
  const init = ["-D", "data", "-U", "postgres", "-A", "trust", "--no-sync", "-E", "UTF8"];
  await run(`${programs}/initdb`, [...init, "--locale=C.UTF-8"], identity);
  writeCertificates(folder, identity);
  const port = freePort();
  const settings = {
    port,
    listen_addresses: "127.0.0.1",
    unix_socket_directories: folder,
    ssl: "on",
    ssl_cert_file: `${folder}/server.crt`,
    ssl_key_file: `${folder}/server.key`,
    ssl_ca_file: `${folder}/ca.crt`,
    fsync: "off",
    full_page_writes: "off",
    max_connections: 100,
    wal_level: "logical",
    max_prepared_transactions: 10,
    password_encryption: "scram-sha-256",
    timezone: "UTC",
    // Each test leaves a database behind, to which a worker would come once a minute.
    ...!IS_SOAK && { autovacuum_naptime: "1d" },
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = '${value}'\n`);
  await Deno.writeTextFile(`${folder}/data/postgresql.auto.conf`, lines.join(""));
  const control = ["-D", "data", "-w", "-t", "60", "-l", `${folder}/log`, "-s"];
  const quiet = { ...identity, stdout: "null", stderr: "null" } as const;
  await run(`${programs}/pg_ctl`, [...control, "start"], quiet).catch(async (error) => {
    throw new Error(`${error.message}\n${await Deno.readTextFile(`${folder}/log`)}`);
  });
  const connect = ["-h", folder, "-p", String(port), "-U", "postgres", "-v", "ON_ERROR_STOP=1"];
  await run(`${programs}/psql`, [...connect, "-q", "-c", SETUP, "postgres"]);
  await Deno.writeTextFile(`${folder}/data/pg_hba.conf`, HBA);
  await run(`${programs}/pg_ctl`, ["-D", "data", "-s", "reload"], quiet);
  return port;
}

async function startOther(folder: string, programs: string): Promise<SecondServer> {
  const own = `${folder}/other`;
  await Deno.mkdir(own, { mode: 0o755 });
  const port = await start(own, programs);
  let stopped: Promise<void> | undefined;
  const stop = async () => {
    const quiet = { ...await identityOf(own), stdout: "null", stderr: "null" } as const;
    if (onEngine) Deno.kill(Number(await Deno.readTextFile(`${own}/data/postmaster.pid`)));
    else {await run(
        `${programs}/pg_ctl`,
        ["-D", "data", "-w", "-s", "-m", "immediate", "stop"],
        quiet,
      );}
    await Deno.remove(own, { recursive: true });
  };
  return { port, stop: () => stopped ??= stop() };
}

function describe(folder: string, port: number, programs: string): TestCluster {
  const url = (database: string) =>
    `postgres://postgres:postgres@127.0.0.1:${port}/${database}?sslmode=disable`;
  const psql = (script: string, database = "postgres") =>
    run(
      `${programs}/psql`,
      ["-h", "127.0.0.1", "-p", String(port), "-U", "postgres", "-qAtX", "-c", script, database],
      { env: { PGPASSWORD: "postgres" } },
    );
  // Since version 15 each block of the template goes through the log, which costs twice as much.
  const logsBlocks = !onEngine && Number(Deno.readTextFileSync(`${folder}/data/PG_VERSION`)) >= 15;
  const strategy = logsBlocks ? "STRATEGY file_copy" : "";
  return {
    port,
    socketDirectory: folder,
    caFile: `${folder}/ca.crt`,
    url: url("postgres"),
    user: "postgres",
    password: "postgres",
    isPrivate: true,
    startStandby: () => startStandby(folder, port, programs),
    startOther: () => startOther(folder, programs),
    psql,
    async createDatabase() {
      const name = `gw_${crypto.randomUUID().replaceAll("-", "")}`;
      await psql(`CREATE DATABASE ${name} TEMPLATE template0 ENCODING 'UTF8' ${strategy}`);
      return url(name);
    },
  };
}

function existing(url: string): TestCluster {
  const parsed = new URL(url);
  const psql = (script: string, database?: string) => {
    const target = new URL(url);
    if (database !== undefined) target.pathname = `/${database}`;
    return run("psql", ["-qAtX", "-c", script, target.href]);
  };
  return {
    port: Number(parsed.port || 5432),
    socketDirectory: "",
    caFile: "",
    url,
    user: decodeURIComponent(parsed.username),
    password: decodeURIComponent(parsed.password),
    isPrivate: false,
    startStandby: () => Promise.reject(new Error("The server is somebody else's")),
    startOther: () => Promise.reject(new Error("The server is somebody else's")),
    psql,
    async createDatabase() {
      const name = `gw_${crypto.randomUUID().replaceAll("-", "")}`;
      await psql(`CREATE DATABASE ${name} TEMPLATE template0 ENCODING 'UTF8'`);
      const target = new URL(url);
      target.pathname = `/${name}`;
      return target.href;
    },
  };
}

/**
 * The process' server, started on the first call; or why there is none. Call it at the top level of
 * a test file: within a test the sanitizers would see its processes.
 */
async function open(): Promise<TestCluster | string> {
  // The first argument of `.ci/test/test_batch.ts` is the kind of tests; no unit test needs the server.
  // Node.js runs no other kind.
  if (Deno.args[0] === "unit" || !("deno" in process.versions)) return "only unit tests run";
  const url = setting("GROUNDWORK_POSTGRES_URL");
  if (url) return existing(url);
  const programs = findPrograms();
  if (programs === undefined) return "PostgreSQL is not installed";
  const temporary = Deno.env.get("TMPDIR") ?? "/tmp";
  const folder = `${temporary}/groundwork-postgres-${Deno.pid}`;
  try {
    Deno.mkdirSync(folder, { mode: 0o755 });
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    // Another test file of this process is starting it, or has.
    for (let waited = 0; waited < 60_000; waited += 50) {
      const answer = await Deno.readTextFile(`${folder}/answer`).catch(() => "");
      if (answer !== "") {
        return /^\d+$/.test(answer) ? describe(folder, Number(answer), programs) : answer;
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    return `${folder} is in the way`;
  }
  // In a session of its own, with nothing of ours open.
  const watch = 'setsid sh -c "$0" watcher "$1" "$2" </dev/null >/dev/null 2>&1 &';
  await run("sh", ["-c", watch, WATCHER, String(Deno.pid), folder]);
  let answer: string;
  let result: TestCluster | string;
  try {
    const port = await start(folder, programs);
    result = describe(folder, port, programs);
    answer = String(port);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    result = answer = `PostgreSQL did not start: ${message.split("\n")[0]}`;
  }
  await Deno.writeTextFile(`${folder}/answer.part`, answer);
  await Deno.rename(`${folder}/answer.part`, `${folder}/answer`);
  return result;
}

const found = await open();

/** The server; only tests that {@linkcode postgresTest} or {@linkcode serverTest} registered may read it. */
export let cluster: TestCluster = typeof found === "string"
  ? undefined as unknown as TestCluster
  : found;

/** Why there is no server, or `undefined` if there is one. */
export const unavailable: string | undefined = typeof found === "string" ? found : undefined;

/** Registers a test that needs the server; it is ignored, with the reason, where there is none. */
export function postgresTest(
  name: string,
  run: (test: Deno.TestContext) => Promise<void>,
  options: { needsPrivate?: boolean; needsReplication?: boolean } = {},
): void {
  const reason = unavailable ??
    (options.needsReplication && onEngine ? "needs a real PostgreSQL's replication" : undefined) ??
    (options.needsPrivate && !cluster.isPrivate ? "needs the private server" : undefined);
  if (reason === undefined) Deno.test(`${name} (e2e)`, run);
  else Deno.test({ name: `${name} (e2e) (ignored: ${reason})`, ignore: true, fn: run });
}

/** Gives an engine the roles of the private server, and returns the options for the rest of it. */
async function makePrivate(engine: Engine, folder: string): Promise<EngineServerOptions> {
  writeCertificates(folder, {});
  await engine.query(SETUP);
  const read = (name: string) => Deno.readTextFileSync(`${folder}/${name}`);
  const tls = { cert: read("server.crt"), key: read("server.key"), ca: read("ca.crt") };
  return { tls, hba: HBA, socketDirectory: folder };
}

/**
 * Registers a test twice: as {@linkcode postgresTest} does, and as a unit test during which
 * {@linkcode cluster} is a new SQL engine in this process. Only with `needsPrivate` does that have TLS,
 * a Unix socket and further roles.
 */
export function serverTest(
  name: string,
  run: (test: Deno.TestContext) => Promise<void>,
  options: { needsPrivate?: boolean } = {},
): void {
  postgresTest(name, run, options);
  engineTest(name, run, options);
}

/**
 * Like {@linkcode serverTest}, but only `soak` runs it on the engine. This is for tests that describe
 * many schemas, which takes the engine much longer than PostgreSQL.
 */
export function slowServerTest(name: string, run: (test: Deno.TestContext) => Promise<void>): void {
  postgresTest(name, run);
  engineTest(`${name} (soak)`, run);
}

/** Registers only the unit test of {@linkcode serverTest}. */
export function engineTest(
  name: string,
  run: (test: Deno.TestContext) => Promise<void>,
  { needsPrivate = false } = {},
): void {
  ifAllowed.test(`${name} (engine)`, async (test) => {
    const { Engine, EngineServer } = await import("../../servers/postgres/mod.ts");
    using folder = needsPrivate ? temporaryFolder() : undefined;
    await using engine = await Engine.open(undefined, {
      settings: { timezone: "UTC", wal_level: "logical" },
    });
    await using server = await EngineServer.start({
      engine,
      password: "postgres",
      // A login with SCRAM costs more than most tests do.
      hba: "host all all 127.0.0.1/32 trust",
      ...folder && await makePrivate(engine, folder.path),
    });
    const url = (database: string) =>
      `postgres://postgres:postgres@127.0.0.1:${server.port}/${database}?sslmode=disable`;
    const outer = cluster;
    let databases = 0;
    cluster = {
      ...existing(url("postgres")),
      ...folder && { socketDirectory: folder.path, caFile: `${folder.path}/ca.crt` },
      isInProcess: true,
      async createDatabase() {
        const name = `gw_${++databases}`;
        await engine.query(`CREATE DATABASE ${name}`);
        return url(name);
      },
    };
    try {
      await run(test);
    } finally {
      cluster = outer;
    }
  });
}

// @ts-nocheck: tests need no type annotations
/** The programs of a deployment, each of which can be stopped, started again and paused. */
import { freePort } from "../../_internal/testing/free_port.ts";
import { findProgram, succeeds } from "../../_internal/testing/programs.ts";
import { until } from "../../_internal/testing/until.ts";
import { identityOf } from "../../orm/postgres/_test_process.ts";
import { run } from "../../orm/testdata/run.ts";

/** A process that listens on a port of 127.0.0.1. */
export class Server {
  port = freePort();
  #options;
  #child;
  #exit;
  #isRunning = false;

  /** `command` gets the port, and returns the program and its arguments. */
  constructor(options) {
    this.#options = options;
  }

  get #logPath() {
    return `${this.#options.cwd}/${this.port}.log`;
  }

  get log() {
    return Deno.readTextFileSync(this.#logPath);
  }

  async start() {
    const { command, isReady = isListening, cwd, uid, gid } = this.#options;
    const [program, ...args] = command(this.port);
    this.#child = new Deno.Command("sh", {
      args: ["-c", 'exec "$@" >>"$0" 2>&1', this.#logPath, program, ...args],
      stdin: "null",
      cwd,
      uid,
      gid,
    }).spawn();
    this.#isRunning = true;
    this.#exit = this.#child.status.finally(() => this.#isRunning = false);

    await until(`${program} listens`, () => {
      if (!this.#isRunning) throw new Error(`${program} has ended: ${this.log}`);
      return isReady(this.port);
    });
    return this;
  }

  signal(name) {
    this.#child.kill(name);
  }

  /** Returns the exit code. Without a signal, it stops as abruptly as its children allow. */
  async stop(signal = this.#options.crashSignal ?? "SIGKILL") {
    if (this.#isRunning) this.signal(signal);
    return (await this.#exit)?.code;
  }

  async children() {
    const { stdout } = await new Deno.Command("pgrep", { args: ["-P", `${this.#child.pid}`] })
      .output();
    return new TextDecoder().decode(stdout).split("\n").filter(Boolean).map(Number);
  }

  async whilePaused(work) {
    // A stopped parent reaps no child, so their pids stay theirs.
    this.signal("SIGSTOP");
    const children = await this.children();
    try {
      for (const pid of children) Deno.kill(pid, "SIGSTOP");
      await work();
    } finally {
      for (const pid of children) Deno.kill(pid, "SIGCONT");
      this.signal("SIGCONT");
    }
  }

  async [Symbol.asyncDispose]() {
    await this.stop();
  }
}

async function isListening(port) {
  const connection = await Deno.connect({ hostname: "127.0.0.1", port }).catch(() => undefined);
  connection?.close();
  return connection !== undefined;
}

/** Makes a folder for a program that refuses to run as root. */
async function homeOf(folder, name) {
  const home = await identityOf(`${folder}/${name}`);
  Deno.mkdirSync(home.cwd);
  if (home.uid !== undefined) Deno.chownSync(home.cwd, home.uid, home.gid);
  return home;
}

const loginTo = (port) => ["-h", "127.0.0.1", "-p", `${port}`, "-U", "app"];

/** Returns the rows of a statement, as lines. */
export async function psql({ port }, statement) {
  const args = [...loginTo(port), "-qAtX", "-c", statement, "postgres"];
  return (await run(findProgram("psql"), args)).split("\n").filter(Boolean);
}

/** Starts a new PostgreSQL, or a standby of another. */
export async function startPostgres(folder, primary) {
  const home = await homeOf(folder, primary ? "standby" : "primary");
  const [program, ...args] = primary
    ? ["pg_basebackup", ...loginTo(primary.port), "--write-recovery-conf", "--checkpoint=fast"]
    : ["initdb", "--username=app", "--auth=trust", "--encoding=UTF8", "--locale=C"];
  await run(findProgram(program), [...args, "--no-sync", "-D", "data"], home);

  const flags = ["-D", "data", "-h", "127.0.0.1", "-k", "", "--fsync=off", "--wal_keep_size=256MB"];
  return await new Server({
    ...home,
    command: (port) => [findProgram("postgres"), ...flags, "-p", `${port}`],
    isReady: (port) => succeeds(findProgram("pg_isready"), ...loginTo(port)),
    crashSignal: "SIGQUIT",
  }).start();
}

/** Starts a program whose `route()` gives it other upstream servers while it runs. */
async function startRouter(home, { command, crashSignal, configOf }, upstreams) {
  const server = new Server({ ...home, command: () => command, crashSignal });
  const write = (servers) =>
    Deno.writeTextFileSync(`${home.cwd}/config`, configOf(server.port, servers));

  server.route = async (servers) => {
    const oldWorkers = await server.children();
    write(servers);
    server.signal("SIGHUP");
    await until(async () => !(await server.children()).some((pid) => oldWorkers.includes(pid)));
  };
  write(upstreams);
  return await server.start();
}

export async function startPgBouncer(folder, postgres) {
  const home = await homeOf(folder, "pgbouncer");
  Deno.writeTextFileSync(`${home.cwd}/users`, '"app" ""\n');
  const configOf = (port, [upstream]) =>
    [
      "[databases]",
      `postgres = host=127.0.0.1 port=${upstream.port}`,
      "[pgbouncer]",
      "listen_addr = 127.0.0.1",
      `listen_port = ${port}`,
      "unix_socket_dir =",
      "auth_type = trust",
      "auth_file = users",
      "pool_mode = transaction",
      "default_pool_size = 10",
      "server_login_retry = 1",
      "",
    ].join("\n");
  const command = [findProgram("pgbouncer"), "config"];
  return await startRouter(home, { command, configOf }, [postgres]);
}

const GUIDE = new URL("../../docs/guides/production.md", import.meta.url);

/** Returns the production guide's nginx block, with other addresses. */
function blockOfGuide(listen, upstreams) {
  const { block } = /^```nginx\n(?<block>[^]*?)^```$/m.exec(Deno.readTextFileSync(GUIDE)).groups;
  const lines = block.match(/^ *server 127\.0\.0\.1:\d+.*\n/gm);
  const servers = upstreams.map(({ port }) => lines[0].replace(/:\d+/, `:${port}`));
  return block
    .replace(lines.join(""), servers.join(""))
    .replace(/^server \{$/m, `server {\n${listen}`);
}

/** Starts nginx as the production guide configures it. `tls` has a certificate and its key. */
export async function startNginx(folder, replicas, tls) {
  const home = await homeOf(folder, tls ? "nginx_tls" : "nginx");
  if (tls) Deno.writeTextFileSync(`${home.cwd}/tls.pem`, `${tls.cert}\n${tls.key}`);
  const secure = tls ? " ssl; ssl_certificate tls.pem; ssl_certificate_key tls.pem" : "";
  const buffers = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  const configOf = (port, upstreams) =>
    `daemon off;
    pid pid;
    worker_rlimit_nofile 4096;
    events { worker_connections 4096; }
    http {
      access_log off;
      ${buffers.map((name) => `${name}_temp_path ${name};`).join(" ")}
      ${blockOfGuide(`listen 127.0.0.1:${port}${secure};`, upstreams)}
    }`;
  const command = [findProgram("nginx"), "-p", home.cwd, "-c", "config", "-e", "stderr"];
  return await startRouter(home, { command, configOf, crashSignal: "SIGTERM" }, replicas);
}

/** `save` is the rule for snapshots; with any rule, `SIGTERM` takes one. */
export async function startRedis(folder, save = "") {
  const flags = ["--bind", "127.0.0.1", "--save", save];
  const command = (port) => [findProgram("redis-server"), ...flags, "--port", `${port}`];
  return await new Server({ ...await homeOf(folder, "redis"), command }).start();
}

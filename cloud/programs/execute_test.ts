import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { join, posix } from "node:path";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { run } from "./_test_run.ts";
import { dryRun } from "./dry_run.ts";
import { findUnsupported } from "./find_unsupported.ts";
import type { Filesystem, Guest } from "./guest.ts";

/** A container in which a folder is mounted at `/app`. */
function mounting(folder: string, env: Record<string, string> = {}): Filesystem {
  const pathOf = (path: string) =>
    /^\/app(?:\/|$)/.test(path) ? join(folder, posix.relative("/app", path)) : undefined;
  return { env, mountPoints: ["/app"], pathOf };
}

/** A container whose only port leads to a server. */
function serving(port: number, server: { hostname: string; port: number }): Partial<Guest> {
  const resolve = (host = "localhost", wanted = port) =>
    /^(?:localhost|127\.0\.0\.1)$/.test(host) && wanted === port ? server : undefined;
  return { ports: [port], resolve };
}

function typing(text: string): { stdin: AsyncIterable<Uint8Array>; isTerminal: true } {
  return { stdin: ReadableStream.from([new TextEncoder().encode(text)]), isTerminal: true };
}

Deno.test("execute() exits with 127 for what is not in the list, whatever encloses it", async () => {
  const cases = {
    "echo before; pgbench | cat": "pgbench",
    "until mysqladmin ping; do sleep 1; done": "mysqladmin",
    "p=uname; $p || true": "uname",
    "p=uname; echo $($p | cat)": "uname",
    "p=uname; $p & wait": "uname",
    "env A=1 timeout 1 xargs /bin/uname": "/bin/uname",
    "echo | awk 'BEGIN { system(\"x\") }'": "awk 'BEGIN { system(\"x\") }'",
    "echo before; grep -P x": "grep -P",
    "cat <(echo)": "process substitution",
    "f() { f; }; f": "recursion that is so deep",
    [`echo ${"$(".repeat(500)}`]: "a script that is nested so deeply",
    "echo before; rm -r /tmp": "rm -r",
    "constructor": "constructor",
  };
  for (const [script, what] of Object.entries(cases)) {
    const { code, stdout, stderr } = await run(script);
    assertEquals([code, stdout], [127, ""], script);
    assertStringIncludes(stderr, `${what} is not supported`);
  }
  assertStringIncludes((await run("uname")).stderr, "Supported are psql, pg_isready");
  assertEquals(
    (await run("redis-cli --bigkeys")).stderr,
    "redis-cli --bigkeys is not supported by groundwork's built-in programs. Run the real one on this machine.\n",
  );
  assertEquals((await run([])).code, 127);
  assertEquals((await run(["cd", "/"])).code, 127);
});

Deno.test("execute() reports a syntax error with exit code 2", async () => {
  for (
    const script of ["if true; then", "echo 'a", "echo )", "a |", "done", "for", "case x in a"]
  ) {
    const { code, stderr } = await run(script);
    assertEquals(code, 2, script);
    assertMatch(stderr, /^bash: line 1: syntax error/);
  }
});

ifAllowed.test("execute() ends with 137 when its signal aborts", async () => {
  await using server = await RedisServer.start({ port: 0 });
  const never = { [Symbol.asyncIterator]: () => ({ next: () => new Promise<never>(() => {}) }) };
  for (const script of ["sleep 1000", "while :; do :; done", "cat | cat", "redis-cli blpop l 0"]) {
    const stop = new AbortController();
    const streams = { signal: stop.signal, stdin: never, stdout: () => stop.abort() };
    const { code } = await run(`{ sleep 0.01; echo; } & ${script}`, serving(6379, server), streams);
    assertEquals(code, 137, script);
  }
});

ifAllowed.test("execute() reads and writes only the container's files", async () => {
  using outside = folderWith({ secret: "secret" });
  using folder = folderWith({ "a": "mounted\n", "run.sh": "#!/usr/bin/env bash\necho $0 $1\n" });
  Deno.symlinkSync(join(outside.path, "secret"), join(folder.path, "absolute"));
  Deno.symlinkSync(outside.path, join(folder.path, "folder"));
  Deno.symlinkSync("a", join(folder.path, "relative"));
  const guest = mounting(folder.path);

  const script = "cat /app/relative; /app/run.sh x; cp /app/a /app/b";
  assertEquals(await run(script, guest), {
    code: 0,
    stdout: "mounted\n/app/run.sh x\n",
    stderr: "",
  });
  assertEquals(Deno.readTextFileSync(join(folder.path, "b")), "mounted\n");
  for (const path of ["/app/absolute", "/app/folder/secret", `/app/..${outside.path}/secret`]) {
    assertEquals((await run(`cat '${path}'; echo x > '${path}'`, guest)).stdout, "", path);
  }
  assertEquals(Deno.readTextFileSync(join(outside.path, "secret")), "secret");
  const { stderr } = await run("rm /app/a", { ...guest, isReadOnly: () => true });
  assertEquals(stderr, "rm: /app/a: Read-only file system\n");
});

ifAllowed.test("the probes of Testcontainers find only the port that listens", async () => {
  await using server = await RedisServer.start({ port: 0 });
  const probesOf = (port: number) => [
    `cat /proc/net/tcp* | awk '{print $2}' | grep -i :${port.toString(16).padStart(4, "0")}`,
    `nc -vz -w 1 localhost ${port}`,
    `/bin/bash -c '</dev/tcp/localhost/${port}'`,
    `timeout 5 bash -c 'echo > /dev/tcp/127.0.0.1/${port}'`,
  ];
  for (const [port, expected] of [[6379, 0], [6380, 1]] as const) {
    for (const probe of [...probesOf(port), `true && (${probesOf(port).join(" || ")})`]) {
      assertEquals(
        (await run(["/bin/sh", "-c", probe], serving(6379, server))).code,
        expected,
        probe,
      );
    }
  }
});

ifAllowed.test("curl and wget have the exit codes that health checks rely on", async () => {
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    async (request) => {
      const status = request.url.endsWith("/up") ? 200 : 503;
      return new Response(
        `${request.method} ${request.headers.get("authorization")} ${await request.text()}`,
        { status },
      );
    },
  );
  const cases: [string, number, string][] = [
    ["curl -fsS http://localhost:9200/up", 0, "GET null "],
    ["curl -s -u a:b -XPUT -d x=1 localhost:9200/up", 0, "PUT Basic YTpi x=1"],
    ["curl -s -o /dev/null -w '%{http_code}' localhost:9200", 0, "503"],
    ["curl -f localhost:9200", 22, ""],
    ["curl localhost:9201/up", 7, ""],
    ["wget -qO- localhost:9200/up", 0, "GET null "],
    ["wget --no-verbose --tries=1 --spider http://localhost:9200/", 8, ""],
  ];
  for (const [script, ...expected] of cases) {
    const { code, stdout } = await run(script, serving(9200, server.addr));
    assertEquals([code, stdout], expected, script);
  }
});

ifAllowed.test("curl reaches a server that does not know its service's name", async () => {
  const guard = new SiteGuard({ hostname: "127.0.0.1" });
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request) => guard.refuse(request) ?? new Response("served"),
  );
  const { code, stdout } = await run("curl -s http://search:9200", { resolve: () => server.addr });
  assertEquals([code, stdout], [0, "served"]);
});

ifAllowed.test("clients say where no server is, and need a password without the secret", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, password: "pw" });
  const cases: [string, number, RegExp][] = [
    ["pg_isready -h db", 2, /^db:5432 - no response\n$/],
    ["psql --version; redis-cli -v", 0, /^psql \(PostgreSQL\) [\d.]+\nredis-cli [\d.]+\n$/],
    ["pg_isready -h localhost", 0, /^localhost:5432 - accepting connections\n$/],
    [
      "psql -h db",
      2,
      /^psql: error: connection to server at "db", port 5432 failed: Connection refused/,
    ],
    ["psql -U postgres", 2, /fe_sendauth: no password supplied/],
    ["PGPASSWORD=no psql -U postgres", 2, /FATAL: {2}password authentication failed/],
    [
      "psql postgres://postgres:pw@localhost:5432/postgres?sslmode=disable -Atc 'select 1'",
      0,
      /^1\n$/,
    ],
    [
      "redis-cli -h cache ping",
      1,
      /^Could not connect to Redis at cache:6379: Connection refused\n$/,
    ],
  ];
  for (const [script, expected, pattern] of cases) {
    const { code, stdout, stderr } = await run(script, serving(5432, server));
    assertEquals(code, expected, script);
    assertMatch(stdout + stderr, pattern);
  }
});

ifAllowed.test("PostgreSQL's clients prefer TLS for a server on another machine", async () => {
  await using engine = await Engine.open();
  const { cert, key } = makeCertificates();
  for (const [options, expected] of [[{ tls: { cert, key } }, "t\n"], [{}, "f\n"]] as const) {
    await using server = await EngineServer.start({
      engine,
      hba: "host all all all trust",
      ...options,
    });
    const { hostname, port } = server;
    const sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
    const guest = { resolve: () => ({ hostname, port, isRemote: true }) };
    const { stdout } = await run(["psql", "-h", "localhost", "-U", "postgres", "-Atc", sql], guest);
    assertEquals(stdout, expected);
  }
});

ifAllowed.test("sh, psql and redis-cli prompt on a terminal, and go on after an error", async () => {
  await using engine = await Engine.open();
  await using postgres = await EngineServer.start({ engine, password: "pw" });
  await using redis = await RedisServer.start({ port: 0 });
  const guest = { ...serving(5432, postgres), env: { PGUSER: "postgres", PGPASSWORD: "pw" } };

  const sql = await run(["psql", "-qAt"], guest, typing("\\watch\nbegin;\nselect\n'a\n';\n\\q\n"));
  assertEquals(
    sql.stdout,
    "postgres=# postgres=# postgres=*# postgres-*# postgres'*# a\n\npostgres=*# ",
  );
  const { stdout } = await run(["redis-cli"], serving(6379, redis), typing("select 1\nget a\n"));
  assertEquals(stdout, "127.0.0.1:6379> OK\n127.0.0.1:6379[1]> (nil)\n127.0.0.1:6379[1]> ");
  const shell = await run(["sh"], {}, typing("uname | cat\nif true\nthen echo $?; fi\nexit 3\n"));
  assertEquals([shell.code, shell.stdout], [3, "0\n"]);
  assertStringIncludes(shell.stderr, "uname is not supported");
});

ifAllowed.test("findUnsupported() follows scripts into the files that they name", () => {
  using folder = folderWith({
    "lib.sh": "helper() { psql; }",
    "good.sh": ". /app/lib.sh\nhelper",
    "bad.sh": "cat <<EOF\n$(openssl rand 1)\nEOF",
    "python.py": "#!/usr/bin/env python3",
  });
  const problemOf = (...argv: string[]) => findUnsupported(argv, mounting(folder.path));
  assertEquals(problemOf("/app/good.sh"), undefined);
  assertEquals(problemOf("bash", "-eo", "pipefail", "/app/bad.sh"), "openssl is not supported");
  assertEquals(problemOf("sh", "-ec", "exec /app/python.py"), "python3 is not supported");
});

ifAllowed.test("dryRun() returns the server's command and the files written for it", async () => {
  using folder = folderWith({ "password": "a b\n", "base.conf": "port $PORT\n" });
  const filesystem = mounting(folder.path, { PORT: "7000" });
  const script = `envsubst < /app/base.conf > /tmp/r.conf; echo more >> /app/base.conf; sleep 1000
    [ -n "$UNSET" ] && chown x; exec redis-server /tmp/r.conf --requirepass "$(cat /app/password)"`;
  const { calls, written, problem } = await dryRun(["sh", "-c", script], filesystem);
  assertEquals(calls.map(({ argv }) => argv), [[
    "redis-server",
    "/tmp/r.conf",
    "--requirepass",
    "a b",
  ]]);
  assertEquals([...written], [["/tmp/r.conf", "port 7000\n"], [
    "/app/base.conf",
    "port $PORT\nmore\n",
  ]]);
  assertEquals(problem, undefined);
  assertEquals(Deno.readTextFileSync(join(folder.path, "base.conf")), "port $PORT\n");

  const endless = await dryRun(["sh", "-c", "while :; do :; done"], filesystem);
  assertEquals(endless.problem, "a script that does not end is not supported");
});

ifAllowed.test("a script that fails with CRLF line endings names them", async () => {
  const scripts = {
    "option.sh": "set -e\r\n",
    "blank.sh": "#!/bin/sh\r\n\r\n",
    "loop.sh": "until true; do\r\nsleep 1\r\ndone\r\n",
    "argument.sh": "test a = a\r\n",
  };
  using folder = folderWith({ ...scripts, "good.sh": "echo a\r\n" });
  for (const name of Object.keys(scripts)) {
    const { code, stderr } = await run(["sh", `/app/${name}`], mounting(folder.path));
    assertEquals(code === 0, false, name);
    assertMatch(stderr, /^[^\r]*CRLF.* with LF\.\n$/);
  }

  const good = await run(["sh", "/app/good.sh"], mounting(folder.path));
  assertEquals(good, { code: 0, stdout: "a\r\n", stderr: "" });
});

ifAllowed.test("a script goes on after a byte order mark before its #! line", async () => {
  using folder = folderWith({ "init.sh": "\ufeff#!/bin/sh\nset -e\necho ok\n" });
  const { code, stdout } = await run(["sh", "/app/init.sh"], mounting(folder.path));
  assertEquals([code, stdout], [0, "ok\n"]);
});

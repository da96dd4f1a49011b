// Slow: its tests start whole servers.
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { Buffer } from "node:buffer";
import { existsSync, readdirSync } from "node:fs";
import { connect } from "node:net";
import { once } from "node:events";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { ContainerError, type Entry, pack } from "../container/api/internal.ts";
import { ApiClient, type Described } from "../container/commands/internal.ts";
import { serveDocker } from "./_serve_docker.ts";

const POSTGRES = {
  Image: "postgres:18-alpine",
  Env: ["POSTGRES_USER=ada", "POSTGRES_PASSWORD=pw", "POSTGRES_DB=shop"],
  HostConfig: { PublishAllPorts: true },
};
const REDIS = { Image: "redis:8", HostConfig: { PublishAllPorts: true } };

async function archiveOf(files: Record<string, string>): Promise<Uint8Array<ArrayBuffer>> {
  const entries = Object.entries(files).map(([path, text]): Entry => [
    { path, kind: "file", sizeBytes: text.length, mode: 0o644, mtimeMs: 0 },
    [Buffer.from(text)],
  ]);
  return Buffer.concat(await Array.fromAsync(pack(entries)));
}

/** A daemon in this process, with the calls that Testcontainers makes. */
class Docker extends ApiClient {
  readonly warnings: string[];
  readonly folder: string;
  readonly #resources: AsyncDisposableStack;

  private constructor(folder: string, warnings: string[], resources: AsyncDisposableStack) {
    super(`${folder}/docker.sock`);
    this.folder = folder;
    this.warnings = warnings;
    this.#resources = resources;
  }

  static async start(): Promise<Docker> {
    const resources = new AsyncDisposableStack();
    const { path } = resources.use(temporaryFolder());
    const warnings: string[] = [];
    resources.use(await serveDocker(path, (line) => warnings.push(line)));
    return new Docker(path, warnings, resources);
  }

  async add(name: string, json: object): Promise<void> {
    await this.call("POST", "/containers/create", { json, query: { name } });
  }

  async run(name: string, json: object): Promise<void> {
    await this.add(name, json);
    await this.call("POST", `/containers/${name}/start`);
  }

  inspect(name: string): Promise<Described> {
    return this.call("GET", `/containers/${name}/json`);
  }

  async names(): Promise<string[]> {
    const all = await this.call<Described[]>("GET", "/containers/json", { query: { all: 1 } });
    return all.map(({ Names }) => Names[0].slice(1)).sort();
  }

  async port(name: string, target: number): Promise<number> {
    return Number((await this.inspect(name))["NetworkSettings"].Ports[`${target}/tcp`][0].HostPort);
  }

  async redis(name: string): Promise<RedisClient> {
    return await RedisClient.connect(`redis://127.0.0.1:${await this.port(name, 6379)}`);
  }

  async copy(name: string, path: string, files: Record<string, string>): Promise<void> {
    const body = await archiveOf(files);
    await this.call("PUT", `/containers/${name}/archive`, { query: { path }, body });
  }

  async build(t: string, files: Record<string, string>): Promise<void> {
    const body = await archiveOf(files);
    await Array.fromAsync(this.messages("POST", "/build", { query: { t }, body }));
  }

  async logs(name: string, query = {}): Promise<string> {
    const options = { query: { stdout: 1, stderr: 1, ...query } };
    return await (await this.request("GET", `/containers/${name}/logs`, options)).text();
  }

  async exec(name: string, ...Cmd: string[]): Promise<[code: number, output: string]> {
    const json = { Cmd, AttachStdout: true, AttachStderr: true, Tty: true };
    const { Id } = await this.call<Described>("POST", `/containers/${name}/exec`, { json });
    const response = await this.request("POST", `/exec/${Id}/start`, { json: { Tty: true } });
    const output = await response.text();
    return [(await this.call<Described>("GET", `/exec/${Id}/json`))["ExitCode"], output.trim()];
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    await this.#resources.disposeAsync();
  }
}

ifAllowed.test("a PostgreSQL container runs a copied init script, is healthy, and keeps data", async () => {
  await using docker = await Docker.start();
  await docker.add("db", {
    ...POSTGRES,
    Healthcheck: { Test: ["CMD-SHELL", "pg_isready -U ada"] },
  });
  const script = "CREATE TABLE users AS SELECT 'Ada' AS name;";
  await docker.copy("db", "/", { "docker-entrypoint-initdb.d/1.sql": script });
  await docker.call("POST", "/containers/db/start");

  await until(async () => (await docker.inspect("db"))["State"].Health.Status === "healthy");
  assertEquals((await docker.logs("db")).match(/ready to accept connections/g)?.length, 2);
  assertEquals((await docker.exec("db", "/bin/sh", "-c", "nc -vz -w 1 localhost 5432"))[0], 0);
  const psql = ["psql", "-U", "ada", "-d", "shop", "-Atc"];
  assertEquals(await docker.exec("db", ...psql, "INSERT INTO users VALUES ('Bo')"), [
    0,
    "INSERT 0 1",
  ]);
  assertEquals((await docker.exec("db", "apk", "add", "curl"))[0], 127);

  await docker.call("POST", "/containers/db/restart");
  const since = Date.parse((await docker.inspect("db"))["State"].StartedAt) / 1_000;
  assertStringIncludes(await docker.logs("db", { since }), "ready to accept connections");
  const url = `postgres://ada:pw@127.0.0.1:${await docker.port("db", 5432)}/shop`;
  await using client = await PostgresConnection.connect(url);
  assertEquals((await client.query("TABLE users")).rows, [{ name: "Ada" }, { name: "Bo" }]);
});

ifAllowed.test("a failing init script is named by its path in the container", async () => {
  await using docker = await Docker.start();
  await docker.add("db", POSTGRES);
  await docker.copy("db", "/docker-entrypoint-initdb.d", { "1.sql": "SELEC 1;" });

  const start = () => docker.call("POST", "/containers/db/start");
  await assertRejects(start, ContainerError, "db: /docker-entrypoint-initdb.d/1.sql:1: syntax");
});

ifAllowed.test("an image that we lack is not found, and is named once", async () => {
  await using docker = await Docker.start();
  await assertRejects(
    () => docker.call("GET", "/images/mongo:7/json"),
    ContainerError,
    "No such image",
  );
  assertEquals(docker.warnings, []);

  const attempts = [
    () => docker.call("POST", "/images/create", { query: { fromImage: "mongo", tag: "7" } }),
    () => docker.add("db", { Image: "mongo:7" }),
  ];
  for (const attempt of attempts) {
    assertEquals((await assertRejects(attempt, ContainerError)).code, "not_found");
  }
  assertEquals(docker.warnings.map((line) => line.split(": ")[1]), ["mongo:7"]);
  await assertRejects(
    () => docker.build("app", { Dockerfile: "FROM node" }),
    ContainerError,
    "no server for node",
  );
  assertEquals(await docker.names(), []);
});

ifAllowed.test("a container that cannot start says why, and holds nothing", async () => {
  await using docker = await Docker.start();
  await docker.run("first", REDIS);
  const HostPort = String(await docker.port("first", 6379));
  const second = { ...REDIS, HostConfig: { PortBindings: { "6379/tcp": [{ HostPort }] } } };

  await assertRejects(() => docker.run("second", second), ContainerError, HostPort);
  assertStringIncludes((await docker.inspect("second"))["State"].Error, HostPort);
  await assertRejects(() => docker.add("first", REDIS), ContainerError, "already in use");
  await assertRejects(() => docker.call("DELETE", "/containers/first"), ContainerError, "running");

  await docker.call("DELETE", "/containers/first", { query: { force: 1 } });
  await docker.call("POST", "/containers/second/start");
  assertEquals(await docker.port("second", 6379), Number(HostPort));
});

ifAllowed.test("a volume keeps a server's data until it is removed", async () => {
  await using docker = await Docker.start();
  const cache = {
    ...REDIS,
    HostConfig: { ...REDIS.HostConfig, Binds: ["kept:/data"], AutoRemove: true },
  };
  const count = async (): Promise<unknown> => {
    await docker.run("cache", cache);
    await using redis = await docker.redis("cache");
    await assertRejects(() => docker.call("DELETE", "/volumes/kept"), ContainerError, "in use");
    const value = await redis.command("INCR", "runs");
    await docker.call("POST", "/containers/cache/stop");
    await until(async () => (await docker.names()).length === 0);
    return value;
  };

  assertEquals([await count(), await count()], [1, 2]);
  await docker.call("DELETE", "/volumes/kept");
  assertEquals(await count(), 1);
});

ifAllowed.test("a volume keeps the files that are copied or written into it", async () => {
  await using docker = await Docker.start();
  const cache = { ...REDIS, HostConfig: { ...REDIS.HostConfig, Binds: ["files:/files"] } };
  const remove = (name: string) =>
    docker.call("DELETE", `/containers/${name}`, { query: { force: 1 } });

  await docker.add("first", { ...cache, Cmd: ["redis-server", "/files/redis.conf"] });
  await docker.copy("first", "/files", { "redis.conf": "maxmemory 7mb\n" });
  await docker.call("POST", "/containers/first/start");
  await docker.exec("first", "sh", "-c", "redis-cli config get maxmemory > /files/limit");
  await remove("first");

  await docker.run("second", cache);
  assertMatch((await docker.exec("second", "cat", "/files/limit"))[1], /7340032/);
  await remove("second");

  await docker.call("DELETE", "/volumes/files");
  await docker.run("third", cache);
  assertEquals(await docker.exec("third", "ls", "/files"), [0, ""]);
});

ifAllowed.test("an alias leads to the container of the same network", async () => {
  await using docker = await Docker.start();
  for (const Name of ["a", "b"]) {
    await docker.call("POST", "/networks/create", { json: { Name } });
    const NetworkingConfig = { EndpointsConfig: { [Name]: { Aliases: ["cache"] } } };
    await docker.run(`in-${Name}`, { ...REDIS, NetworkingConfig });
    await docker.exec(`in-${Name}`, "redis-cli", "SET", "network", Name);
  }
  const ask = async (name: string, NetworkMode: string): Promise<[number, string]> => {
    const Cmd = ["redis-cli", "-h", "cache", "GET", "network"];
    await docker.run(name, { Image: "redis", Cmd, Tty: true, HostConfig: { NetworkMode } });
    const { StatusCode } = await docker.call<Described>("POST", `/containers/${name}/wait`);
    return [StatusCode, (await docker.logs(name)).trim()];
  };

  assertEquals(await ask("job-a", "a"), [0, "a"]);
  assertEquals(await ask("job-b", "b"), [0, "b"]);
  assertEquals((await ask("outside", "bridge"))[0], 1);
  await assertRejects(() => docker.call("DELETE", "/networks/a"), ContainerError, "active");
});

ifAllowed.test("a renamed container keeps its data, and frees its name", async () => {
  await using docker = await Docker.start();
  await docker.run("cache", REDIS);
  await docker.exec("cache", "redis-cli", "SET", "age", "old");
  await docker.call("POST", "/containers/cache/rename", { query: { name: "old" } });
  await docker.run("cache", REDIS);
  await docker.call("POST", "/containers/old/restart");

  await using old = await docker.redis("old");
  await using fresh = await docker.redis("cache");
  assertEquals([await old.get("age"), await fresh.get("age")], ["old", null]);
});

ifAllowed.test("a check that fails makes a container unhealthy", async () => {
  await using docker = await Docker.start();
  const Healthcheck = { Test: ["CMD", "false"], Interval: 1e6, Retries: 2 };
  await docker.run("cache", { ...REDIS, Healthcheck });

  await until(async () => (await docker.inspect("cache"))["State"].Health.Status === "unhealthy");
  assertEquals((await docker.inspect("cache"))["State"].Health.Log[0].ExitCode, 1);
});

ifAllowed.test("copied files stay in their container, and out of a read-only mount", async () => {
  using mounted = temporaryFolder();
  await using docker = await Docker.start();
  await docker.add("cache", { ...REDIS, HostConfig: { Binds: [`${mounted.path}:/conf:ro`] } });

  await docker.copy("cache", "/tmp", { "../../../../up.txt": "text" });
  const archive = await docker.request("GET", "/containers/cache/archive", {
    query: { path: "/tmp" },
  });
  assertMatch(await archive.text(), /tmp\/up\.txt[^]*text/);
  await assertRejects(() => docker.copy("cache", "/conf", { a: "" }), ContainerError, "read-only");
  assertEquals(readdirSync(mounted.path), []);

  const files = `${docker.folder}/data/files/${(await docker.inspect("cache"))["Id"]}`;
  assert(existsSync(`${files}/tmp/up.txt`));
  await docker.call("DELETE", "/containers/cache");
  assert(!existsSync(files));
});

ifAllowed.test("Kafka starts behind Testcontainers' loop, on the published listener", async () => {
  await using docker = await Docker.start();
  await docker.run("kafka", {
    Image: "confluentinc/cp-kafka:7.9.1",
    Env: [
      "KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092",
      "KAFKA_ADVERTISED_LISTENERS=BROKER://localhost:9092",
    ],
    Entrypoint: ["sh"],
    Cmd: ["-c", "echo 'Waiting...'; while [ ! -f /start.sh ]; do sleep 0.1; done; /start.sh"],
    HostConfig: {
      PortBindings: { "9093/tcp": [{ HostPort: "0" }], "2181/tcp": [{ HostPort: "0" }] },
    },
  });

  const log = await docker.logs("kafka");
  assertStringIncludes(log, "Waiting...");
  assertMatch(log, new RegExp(`Ready at \\S*:${await docker.port("kafka", 9093)}`));
  assert(await docker.port("kafka", 2181) > 0);
});

ifAllowed.test("Redpanda starts behind a script that waits for its file, and checks that file", async () => {
  await using docker = await Docker.start();
  await docker.add("panda", {
    Image: "redpandadata/redpanda:v25.2.4",
    Entrypoint: ["/wait.sh"],
    Cmd: ["redpanda", "start", "--smp=1"],
    HostConfig: { PortBindings: { "8081/tcp": [{}], "1234/tcp": [{}] } },
  });
  const script = 'until grep -q "mark" /late\ndo\n  sleep 0.1\ndone\nexec /entrypoint.sh $@\n';
  await docker.copy("panda", "/", { "wait.sh": `#!/bin/bash\n${script}` });
  await docker.call("POST", "/containers/panda/start");
  assertStringIncludes(await docker.logs("panda"), "Successfully started Redpanda!");

  const configure = (text: string) =>
    docker.copy("panda", "/etc/redpanda", { "redpanda.yaml": `redpanda:\n  ${text}` });
  await configure("kafka_api:\n    - { address: 0.0.0.0, name: outside, port: 9092 }");
  await assertRejects(() => configure("kafka_api_tls: [{ enabled: true }]"), Error, "with TLS");

  const probes = "nc -z localhost 8082 && curl -s localhost:9644/v1/status/ready";
  assertEquals(await docker.exec("panda", "sh", "-c", probes), [0, '{"status":"ready"}']);
  assertEquals((await docker.exec("panda", "curl", "-sf", "localhost:8081/subjects"))[0], 22);
  assertMatch(docker.warnings.join("\n"), /nothing listens on its port 1234/);
  assertMatch(docker.warnings.at(-1)!, /port 8081 for the schema registry, which groundwork lacks/);
});

/** Creates a container with an authority, a server's certificate and Ada's in `/tls`, and starts it. */
async function runWithCertificates(docker: Docker, name: string, json: object, files = {}) {
  const authority = new TestAuthority();
  const [server, client] = [authority.issue("server", ["localhost"]), authority.issue("ada")];
  await docker.add(name, json);
  await docker.copy(name, "/tls", {
    "ca.crt": authority.cert,
    "server.crt": server.cert,
    "server.key": server.key,
    "ada.pem": client.cert + client.key,
    ...files,
  });
  await docker.call("POST", `/containers/${name}/start`);
  return { ca: authority.cert, ...client };
}

ifAllowed.test("PostgreSQL serves TLS by its rules, also in a fork, and logs statements", async () => {
  await using docker = await Docker.start();
  const settings = [
    "ssl=on",
    "ssl_cert_file=/tls/server.crt",
    "ssl_key_file=/tls/server.key",
    "ssl_ca_file=/tls/ca.crt",
    "hba_file=/tls/hba",
    "log_statement=mod",
  ];
  const { ca, cert, key } = await runWithCertificates(docker, "db", {
    ...POSTGRES,
    Cmd: settings.map((setting) => `--${setting}`),
  }, { hba: "hostssl all all all scram-sha-256 clientcert=verify-full" });
  await docker.call("POST", "/containers/db/fork", { query: { name: "fork" } });
  const connect = async (name: string, options: object) => {
    const login = { host: "127.0.0.1", user: "ada", password: "pw", database: "shop" };
    return PostgresConnection.connect({
      ...login,
      port: await docker.port(name, 5432),
      ...options,
    });
  };
  const secure = { sslMode: "verify-ca", caCertificates: [ca], certificate: cert, privateKey: key };

  await assertRejects(() => connect("fork", { sslMode: "disable" }), Error, "no encryption");
  await assertRejects(() => connect("fork", { sslMode: "require" }), Error, "client certificate");
  await using forked = await connect("fork", secure);
  assertEquals((await forked.query("SHOW ssl")).rows, [{ ssl: "on" }]);

  const url = "postgres://ada:pw@fork/shop?sslcert=/tls/ada.pem&sslrootcert=/tls/ca.crt";
  const isEncrypted = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
  assertEquals(await docker.exec("db", "psql", url, "-Atc", isEncrypted), [0, "t"]);
  assertEquals((await docker.exec("db", "psql", `${url}&sslmode=verify-full`, "-l"))[0], 2);

  const psql = (sql: string) => docker.exec("db", "psql", "-U", "ada", "-c", sql, "shop");
  for (const sql of ["CREATE TABLE t\n(a text)", "SELECT 42", "SELECT 1/0"]) await psql(sql);
  await psql("DO $$ BEGIN RAISE LOG 'seen'; RAISE NOTICE 'unseen'; END $$");
  await using client = await connect("db", secure);
  await client.query("INSERT INTO t VALUES ($1)", ["it's"]);
  const entries = (await docker.logs("db")).matchAll(/ UTC \[\d+\] (?<text>.*(?:\n\t.*)*)/g);
  assertEquals(
    [...entries].map(({ groups }) => groups!["text"]!.replace(/execute \S+/, "execute")),
    [
      "LOG:  statement: CREATE TABLE t\n\t(a text)",
      "ERROR:  division by zero",
      "STATEMENT:  SELECT 1/0",
      "LOG:  seen",
      "CONTEXT:  PL/pgSQL function inline_code_block line 1 at RAISE",
      "STATEMENT:  DO $$ BEGIN RAISE LOG 'seen'; RAISE NOTICE 'unseen'; END $$",
      "LOG:  execute INSERT INTO t VALUES ($1)",
      "DETAIL:  Parameters: $1 = 'it''s'",
    ],
  );
});

ifAllowed.test("Redis serves TLS on its tls-port, beside its port or instead of it", async () => {
  await using docker = await Docker.start();
  const files = "--tls-cert-file /tls/server.crt --tls-key-file /tls/server.key " +
    "--tls-ca-cert-file /tls/ca.crt";
  const ping = (name: string, flags: string) =>
    docker.exec(name, "sh", "-c", `redis-cli ${flags} PING 2>&1 | grep -c PONG`);
  const trusting = "--tls --cacert /tls/ca.crt";

  const only = `--port 0 --tls-port 6379 ${files}`;
  await runWithCertificates(docker, "only", { ...REDIS, Cmd: only.split(" ") });
  assertEquals(await ping("only", `${trusting} --cert /tls/ada.pem`), [0, "1"]);
  assertEquals(await ping("only", trusting), [1, "0"]);
  assertEquals(await ping("only", ""), [1, "0"]);
  // It has no other port, and the session that takes a fork's snapshot needs none.
  const info = `redis-cli ${trusting} --cert /tls/ada.pem INFO server`;
  assertStringIncludes(
    (await docker.exec("only", "sh", "-c", info))[1],
    `tcp_port:${await docker.port("only", 6379)}`,
  );
  await docker.call("POST", "/containers/only/fork", { query: { name: "copy" } });

  const both = `--tls-port 6380 --tls-auth-clients no ${files}`;
  await runWithCertificates(docker, "both", { ...REDIS, Cmd: both.split(" ") });
  await docker.call("POST", "/containers/both/fork", { query: { name: "fork" } });
  assertEquals(await ping("both", `${trusting} -p 6380`), [0, "1"]);
  assertEquals(await ping("both", "--tls -p 6380"), [1, "0"]);
  assertEquals(await ping("fork", "--tls --insecure -p 6380"), [0, "1"]);
  assertEquals(await ping("fork", ""), [0, "1"]);
});

ifAllowed.test("Elasticsearch 8 speaks HTTPS with its own certificate, or only with a given one", async () => {
  await using docker = await Docker.start();
  const search = { Image: "elasticsearch:8.15.0", Env: ["ELASTIC_PASSWORD=pw"] };
  const status = async (name: string, ...args: string[]) => {
    const curl = ["curl", "-so/dev/null", "-w%{http_code}", "-uelastic:pw"];
    return (await docker.exec(name, ...curl, ...args))[1];
  };
  const authority = "config/certs/http_ca.crt";

  await docker.run("own", search);
  const before = await docker.exec("own", "cat", authority);
  await docker.call("POST", "/containers/own/restart");
  await docker.call("POST", "/containers/own/fork", { query: { name: "fork" } });
  assertEquals(await docker.exec("fork", "cat", authority), before);
  assertEquals(await status("fork", "--cacert", authority, "https://localhost:9200"), "200");
  assertEquals(await status("own", "https://localhost:9200"), "000");
  assertEquals(await status("own", "http://localhost:9200"), "200");
  const [, refusal] = await docker.exec("own", "curl", "-sk", "https://localhost:9200");
  assertStringIncludes(refusal, "missing authentication credentials");
  await docker.call("DELETE", "/containers/own", { query: { force: 1 } });

  const settings = ["enabled=true", "certificate=/tls/server.crt", "key=/tls/server.key"]
    .map((setting) => `xpack.security.http.ssl.${setting}`);
  await runWithCertificates(docker, "given", { ...search, Env: [...search.Env, ...settings] });
  assertEquals(await status("given", "--cacert", "/tls/ca.crt", "https://localhost:9200"), "200");
  assertEquals(await status("given", "http://localhost:9200"), "000");
});

ifAllowed.test("Ryuk removes what its filters match after its last client has left", async () => {
  await using docker = await Docker.start();
  await docker.run("ryuk", {
    Image: "testcontainers/ryuk:0.14.0",
    Env: ["RYUK_RECONNECTION_TIMEOUT=1ms"],
    HostConfig: { AutoRemove: true, PortBindings: { "8080/tcp": [{}] } },
  });
  await docker.run("doomed", { ...REDIS, Labels: { session: "1" } });
  await docker.run("other", { ...REDIS, Labels: { session: "2" } });
  // Testcontainers 8 waits for this pattern.
  assertMatch(await docker.logs("ryuk"), /\d Started!/);

  const socket = connect(await docker.port("ryuk", 8080), "127.0.0.1").setEncoding("utf8");
  socket.write("label=session=1\r\n");
  assertEquals(await once(socket, "data"), ["ACK\n"]);
  assertEquals(await docker.names(), ["doomed", "other", "ryuk"]);

  await once(socket.end(), "close");
  await until(async () => (await docker.names()).join() === "other");
});

ifAllowed.test("Python's client gets the head of an exec's response before its output", async () => {
  await using docker = await Docker.start();
  await docker.run("cache", REDIS);

  // The first round loads code, which delays the output by itself.
  for (const agent of ["docker-sdk-python/7.1.0", "tc-python/4.15.0", "docker-sdk-python/7.2.0"]) {
    const { Id } = await docker.call<Described>("POST", "/containers/cache/exec", {
      json: { Cmd: ["redis-cli", "PING"], AttachStdout: true },
    });
    let received = "";
    const socket = connect(`${docker.folder}/docker.sock`).on("data", (bytes) => received += bytes);
    await once(socket, "connect");

    // Timers fire in order, so on a busy machine too this one comes before the server's longer one.
    const early = sleep(40).then(() => received);
    socket.write(
      `POST /exec/${Id}/start HTTP/1.1\r\nHost: docker\r\nUser-Agent: ${agent}\r\n` +
        "Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 0\r\n\r\n",
    );
    await once(socket, "close");

    assertEquals((await early).includes("PONG"), false);
    assertMatch(received, /^HTTP\/1.1 101 .*PONG\n$/s);
  }
});

ifAllowed.test("a health check is run, and only known probes of the images pass unread", async () => {
  await using docker = await Docker.start();
  const checks = [
    ["exit 1; foo", 1],
    ["pg_isreddy", 127],
    ["redis-cli ping && test -f /tmp/migrated && jq . /tmp/migrated", 1],
    ["rabbitmq-diagnostics ping && false", 1],
    ["rabbitmqctl list_queues", 69],
    ["redis-cli ping || foo", 0],
    ["rabbitmq-diagnostics -q check_running && rabbitmq-diagnostics -q check_local_alarms", 0],
    ["/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list", 0],
    ["rpk cluster health | grep -E 'Healthy:.+true' || exit 1", 0],
    ["curl -sk https://localhost:1", 7],
  ] as const;
  for (const [index, [script, exitCode]] of checks.entries()) {
    await docker.run(`c${index}`, {
      Image: "redis:8",
      Healthcheck: { Test: ["CMD-SHELL", script] },
    });
    const results = async () => (await docker.inspect(`c${index}`))["State"].Health.Log;
    await until(async () => (await results()).length > 0);
    assertEquals((await results())[0].ExitCode, exitCode, script);
    await docker.call("DELETE", `/containers/c${index}`, { query: { force: 1 } });
  }
});

ifAllowed.test("nodes that are started one by one, or all at once, form their cluster", async () => {
  await using docker = await Docker.start();
  const node = (network: string) => ({
    Image: "elasticsearch:8.15.0",
    Env: ["discovery.seed_hosts=e1,e2,e3", "xpack.security.enabled=false"],
    HostConfig: { PublishAllPorts: true, NetworkMode: network },
  });
  const status = async (name: string, method: string) => {
    const response = await fetch(`http://127.0.0.1:${await docker.port(name, 9200)}/books`, {
      method,
    });
    await response.body?.cancel();
    return response.status;
  };
  for (const Name of ["one", "other"]) {
    await docker.call("POST", "/networks/create", { json: { Name } });
  }

  await Promise.all(["e1", "e2"].map((name) => docker.run(name, node("one"))));
  await docker.run("e3", node("one"));
  await docker.run("stranger", node("other"));

  assertEquals(await status("e2", "PUT"), 200);
  const found = ["e1", "e3", "stranger"].map((name) => status(name, "HEAD"));
  assertEquals(await Promise.all(found), [200, 200, 404]);
  assertStringIncludes(docker.warnings.join(), "one server answers");
});

ifAllowed.test("a built image has the files and variables of its Dockerfile, under each of its names", async () => {
  await using docker = await Docker.start();
  const build = (Dockerfile: string) =>
    docker.build("shop-cache", { Dockerfile, "redis.conf": "maxmemory 1mb" });
  await build(
    'FROM redis:8\nENV A=1\nCOPY redis.conf /etc\nCMD ["redis-server", "/etc/redis.conf"]',
  );
  await docker.call("POST", "/images/shop-cache/tag", { query: { repo: "acme/cache", tag: "2" } });
  await docker.call("DELETE", "/images/shop-cache");

  await docker.run("cache", { ...REDIS, Image: "acme/cache:2" });
  const script = "echo $A; redis-cli config get maxmemory | tail -1";
  assertEquals(await docker.exec("cache", "sh", "-c", script), [0, "1\r\n1048576"]);
  await assertRejects(
    () => build("FROM redis\nRUN make"),
    ContainerError,
    "Dockerfile:2: RUN make",
  );

  const { Config } = await docker.call<Described>("GET", "/images/postgres:16/json");
  assertEquals([Config.ExposedPorts, Config.Env], [
    { "5432/tcp": {} },
    ["LANG=en_US.utf8", "PG_MAJOR=16", "PGDATA=/var/lib/postgresql/data"],
  ]);
});

ifAllowed.test("a container without a network answers only its own programs", async (t) => {
  await using docker = await Docker.start();
  const change = (verb: string, network: string, Container: string) =>
    docker.call("POST", `/networks/${network}/${verb}`, { json: { Container } });

  /** Checks that a client waits while the container's own programs get replies, until it is connected. */
  const checkCut = async (name: string, ask: Promise<unknown>) => {
    let isAnswered = false;
    const answer = ask.then(() => isAnswered = true);
    assertEquals(await docker.exec(name, "redis-cli", "set", "a", "1"), [0, "OK"]);
    assertEquals(await docker.exec(name, "redis-cli", "ping"), [0, "PONG"]);
    assertEquals(isAnswered, false);

    if (name === "alone") await change("disconnect", "none", name);
    await change("connect", "bridge", name);
    await answer;
  };

  await t.step("after `network disconnect`, and after a pause in between", async () => {
    await docker.run("cut", REDIS);
    await using client = await docker.redis("cut");
    await change("disconnect", "bridge", "cut");
    await docker.call("POST", "/containers/cut/pause");
    await docker.call("POST", "/containers/cut/unpause");
    await checkCut("cut", client.command("ping"));
  });

  await t.step("with `--network none`", async () => {
    await docker.run("alone", {
      ...REDIS,
      HostConfig: { ...REDIS.HostConfig, NetworkMode: "none" },
    });
    const ask = async () => {
      await using client = await docker.redis("alone");
      await client.command("ping");
    };
    await checkCut("alone", ask());
  });
});

ifAllowed.test("a paused container answers no client until it is resumed", async () => {
  await using docker = await Docker.start();
  await docker.run("paused", REDIS);
  await docker.run("other", REDIS);
  await using early = await docker.redis("paused");
  await using other = await docker.redis("other");
  await docker.call("POST", "/containers/paused/pause");

  const order: string[] = [];
  const answers = [
    early.command("ping").then(() => order.push("early")),
    docker.redis("paused").then(async (late) => {
      await using _ = late;
      await late.command("ping");
      order.push("late");
    }),
  ];
  assertEquals(await other.command("ping"), "PONG");
  assertEquals((await docker.inspect("paused"))["State"].Status, "paused");
  await assertRejects(() => docker.exec("paused", "true"), ContainerError, "is paused");
  assertEquals(order, []);

  await docker.call("POST", "/containers/paused/unpause");
  await Promise.all(answers);
  assertEquals(order.sort(), ["early", "late"]);
});

ifAllowed.test("a command that fails is run again under on-failure, up to its limit", async () => {
  await using docker = await Docker.start();
  const HostConfig = { RestartPolicy: { Name: "on-failure", MaximumRetryCount: 2 } };
  for (
    const [name, script, expected] of [
      ["second", "test -f /tmp/tried || { echo > /tmp/tried; exit 3; }", [0, 1]],
      ["never", "exit 3", [3, 2]],
    ] as const
  ) {
    await docker.run(name, { Image: "redis", Cmd: ["sh", "-c", script], HostConfig });
    await docker.call("POST", `/containers/${name}/wait`);
    const { State, RestartCount } = await docker.inspect(name);
    assertEquals([State.ExitCode, RestartCount], [...expected]);
  }
});

ifAllowed.test("a command that fails is also run again under the policies that always restart", async () => {
  await using docker = await Docker.start();
  const Cmd = ["sh", "-c", "test -f /tmp/tried || { echo > /tmp/tried; exit 3; }"];
  for (const Name of ["always", "unless-stopped"]) {
    await docker.run(Name, { Image: "redis", Cmd, HostConfig: { RestartPolicy: { Name } } });
    await docker.call("POST", `/containers/${Name}/wait`);
    const { State, RestartCount } = await docker.inspect(Name);
    assertEquals([State.ExitCode, RestartCount], [0, 1]);
  }
});

ifAllowed.test("SHUTDOWN ends a container, unless its policy always restarts", async () => {
  await using docker = await Docker.start();
  const names = ["unless-stopped", "no", "on-failure"];
  for (const Name of names) {
    await docker.run(Name, { Image: "redis", HostConfig: { RestartPolicy: { Name } } });
    await docker.exec(Name, "redis-cli", "SET", "a", "1");
    await docker.exec(Name, "redis-cli", "SHUTDOWN", "SAVE");
  }

  for (const name of names.slice(1)) {
    await until(async () => (await docker.inspect(name))["State"].Status === "exited");
    assertEquals((await docker.inspect(name))["State"].ExitCode, 0);
    await docker.call("POST", `/containers/${name}/start`);
  }
  for (const name of names) {
    await until(async () =>
      (await docker.exec(name, "redis-cli", "EXISTS", "a"))[1].endsWith(") 1")
    );
  }
});

ifAllowed.test("a ZooKeeper container runs, with an open port", async () => {
  await using docker = await Docker.start();
  const Env = ["ZOOKEEPER_CLIENT_PORT=2182"];
  await docker.run("keeper", { Image: "confluentinc/cp-zookeeper:7.5.0", Env });
  assertEquals((await docker.exec("keeper", "nc", "-z", "localhost", "2182"))[0], 0);
});

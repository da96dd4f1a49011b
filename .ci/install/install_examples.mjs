/**
 * One small program a module, for Deno and Node.js alike, as somebody writes it who
 * installed the package. Writes into the working directory; the arguments are all exports.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import process from "node:process";

const hasSqlite = process.getBuiltinModule?.("node:sqlite") !== undefined;
const folder = `data-${process.pid}`;
const load = (name) => import(`@groundwork/std/${name}`);

const examples = {
  async "parser/json"() {
    const { edit, JsonPath, parse } = await load("parser/json");
    const store = parse('{"books": [{"title": "Go", "price": 20}, {"title": "C", "price": 30}]}');
    assert.deepEqual(new JsonPath("$.books[?@.price < 25].title").values(store), ["Go"]);
    assert.equal(edit('{"port": 80 /* http */}', "/port", 8080), '{"port": 8080 /* http */}');
  },
  async "parser/monkey"() {
    const { inspect, Monkey } = await load("parser/monkey");
    assert.equal(inspect(new Monkey().run("let x = 6; x * 7")), "42");
  },
  async cache() {
    const { TinyLfuCache } = await load("cache");
    const users = new TinyLfuCache({ maxEntries: 10 });
    assert.equal(await users.getOrLoad(7, (id) => Promise.resolve(`user ${id}`)), "user 7");
  },
  async "servers/redis"() {
    const { RedisServer } = await load("servers/redis");
    const { RedisClient } = await load("cache/redis_client");
    for (const expected of [1, 2]) {
      const server = await RedisServer.start({
        port: 0,
        dir: join(folder, "redis"),
        aof: "appendonly.aof",
      });
      const redis = await RedisClient.connect(`redis://127.0.0.1:${server.port}`);
      assert.equal(await redis.incr("starts"), expected);
      await redis.close();
      await server.close();
    }
  },
  async kv() {
    const { Database } = await load("kv");
    for (const expected of [undefined, "1"]) {
      const db = await Database.open(join(folder, "kv"));
      const visits = db.namespace("visits", { keyEncoding: "utf8", valueEncoding: "utf8" });
      assert.equal(await visits.get("ada"), expected);
      await visits.put("ada", "1");
      await db.compactRange();
      await db.close();
    }
  },
  async orm() {
    const orm = await load("orm");
    const { eq, integer, memory, table, text } = orm;
    const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
    if (!hasSqlite) return assert.throws(() => memory(), /SQLite needs/);
    const db = memory();
    await db.createTables(users);
    await db.insert(users).values([{ name: "Tom" }, { name: "Sam" }]).run();
    assert.deepEqual(
      { ...await db.select().from(users).where(eq(users.name, "Sam")).first() },
      { id: 2, name: "Sam" },
    );
    await db.close();
  },
  async "servers/postgres"() {
    const { Engine } = await load("servers/postgres");
    const db = await Engine.open();
    await db.query(
      "CREATE TABLE t (id serial PRIMARY KEY, name text); INSERT INTO t (name) VALUES ('a')",
    );
    assert.deepEqual((await db.query("SELECT id, upper(name) FROM t")).rows, [{
      id: 1,
      upper: "A",
    }]);
    await db.close();
  },
  async web() {
    const { App, serve } = await load("web");
    const app = new App();
    app.get("/users/:id", (c) => c.json({ id: c.param("id") }));
    const server = serve({ port: 0, hostname: "127.0.0.1" }, app.fetch);
    const response = await fetch(`http://127.0.0.1:${server.addr.port}/users/7`);
    assert.deepEqual(await response.json(), { id: "7" });
    await server.close();
  },
  async git() {
    const { MemoryRepository } = await load("git");
    const repository = MemoryRepository.init();
    repository.add("hello.txt", new TextEncoder().encode("Hello, World!\n"));
    repository.commit({ author: "Ada <ada@example.com> 0 +0000", message: "First\n" });
    const messages = [];
    for await (const { commit } of repository.log()) messages.push(commit.message);
    assert.deepEqual(messages, ["First\n"]);
  },
  async "git, on disk"() {
    const { Repository } = await load("git");
    const path = join(folder, "repository.git");
    const created = Repository.init(path, { bare: true });
    const newId = created.objects.write("blob", new TextEncoder().encode("Hello, World!\n"));
    created.refs.update({ name: "refs/tags/hello", newId });
    created.close();
    const opened = Repository.open(path);
    assert.equal(opened.refs.id("refs/tags/hello"), "8ab686eafeb1f44702738c8b0f24f2567c36da6d");
    assert.ok(opened.objects.has(newId));
    opened.close();
  },
  async rpc() {
    const { RpcClient, RpcServer } = await load("rpc");
    const server = await RpcServer.start({
      port: 0,
      services: { Arith: { square: (x) => x * x } },
    });
    const client = await RpcClient.connect(server.url);
    assert.equal(await client.service("Arith").square(7), 49);
    await client.close();
    await server.close();
  },
  async "rpc/grpc"() {
    const { grpcClient, GrpcServer } = await load("rpc/grpc");
    const { parseProto } = await load("rpc/protobuf");
    const { Rooms } = await parseProto(`syntax = "proto3";
      message Room { string name = 1; } service Rooms { rpc Get(Room) returns (Room); }`);
    const server = await new GrpcServer().add(Rooms, { get: (call) => call.request }).start({
      port: 0,
    });
    const rooms = grpcClient(Rooms, `127.0.0.1:${server.port}`);
    assert.equal((await rooms.get({ name: "general" })).name, "general");
    await rooms[Symbol.asyncDispose]();
    await server.close();
  },
  async raft() {
    const { EtcdServer } = await load("servers/etcd");
    const { EtcdClient } = await load("servers/etcd/client");
    for (const expected of [undefined, "green"]) {
      const server = await EtcdServer.start({ port: 0, dataDir: join(folder, "etcd") });
      const client = await EtcdClient.connect(`127.0.0.1:${server.port}`);
      assert.equal((await client.get("colour"))?.text(), expected);
      await client.put("colour", "green");
      await client.close();
      await server.close();
    }
  },
  async "web's middleware and WebSocket"() {
    const { App, basicAuth, bodyLimit, connectWebSocket, serve } = await load("web");
    const app = new App();
    app.ws("/echo", (socket) => socket.onMessage((message) => socket.send(message)));
    app.post(
      "/",
      basicAuth({ users: { ada: "pw" } }),
      bodyLimit({ maxBytes: 1_000 }),
      async (c) => c.text(await c.req.text()),
    );
    const server = serve({ port: 0 }, app);
    const headers = { authorization: `Basic ${btoa("ada:pw")}` };
    const body = ReadableStream.from([new TextEncoder().encode("hello")]);
    const response = await fetch(server.url, { method: "POST", headers, body, duplex: "half" });
    assert.equal(await response.text(), "hello");
    const socket = await connectWebSocket(`${server.url.replace("http", "ws")}/echo`);
    await socket.send("ping");
    for await (const message of socket) {
      assert.equal(message, "ping");
      break;
    }
    await socket.close();
    await server.close();
  },
  async "orm/postgres, with SCRAM"() {
    const { Engine, EngineServer } = await load("servers/postgres");
    const { PostgresPool } = await load("orm/postgres");
    const engine = await Engine.open();
    const server = await EngineServer.start({ engine, port: 0 });
    const pool = new PostgresPool(server.url);
    assert.equal(Object.values((await pool.query("SELECT 1")).rows[0])[0], 1);
    for (const part of [pool, server, engine]) await part.close();
  },
  async "testing, also through CommonJS"() {
    const { createRequire } = await import("node:module");
    const forms = [await load("testing")];
    if (!globalThis.Deno) forms.push(createRequire(import.meta.url)("@groundwork/std/testing"));
    const { PostgresPool } = await load("orm/postgres");
    const { RedisClient } = await load("cache/redis_client");
    for (const { startEtcd, startPostgres, startRedis } of forms) {
      const services = await Promise.all([startPostgres(), startRedis(), startEtcd()]);
      const pool = new PostgresPool(services[0].url);
      assert.equal((await pool.query("SELECT 7 AS n")).rows[0].n, 7);
      const redis = await RedisClient.connect(services[1].url);
      assert.equal(await redis.incr("n"), 1);
      await Promise.all([pool.close(), redis.close()]);
      await Promise.all(services.map((service) => service.stop()));
    }
  },
  async "testing, in Docker's place"() {
    // A simulated Windows has no named pipes. `first_use.mjs` covers Windows' own Node.js.
    if ((globalThis.Deno?.build.os ?? process.platform).startsWith("win")) return;

    const setUp = (await load("testing")).globalSetup({ docker: true });
    const { execSync } = await import("node:child_process");
    const tearDown = await setUp();
    const sh = (script, input) => execSync(script, { input, encoding: "utf8", stdio: "pipe" });
    writeFileSync(`${folder}.yaml`, "services: {cache: {image: redis}}");
    sh(`docker-compose -p shop -f ${folder}.yaml up -d`);
    sh("docker run -d --name db -e POSTGRES_PASSWORD=secret postgres");
    assert.equal(sh("docker exec -i db psql -U postgres -At", "SELECT 7"), "7\n");
    assert.equal(sh("docker exec shop-cache-1 redis-cli INCR n"), "1\n");
    await tearDown();
  },
  async "what Node.js lacks"() {
    if (globalThis.Deno) return;
    const { Git } = await load("git");
    const { serve } = await load("web");
    const asked = [];
    const proxy = createServer((request, response) => {
      asked.push(request.url);
      response.writeHead(404).end();
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    const origin = serve({ port: 0 }, () => new Response("the proxy was bypassed"));
    const url = `${origin.url}/a.git`;
    const config = { "http.proxy": `127.0.0.1:${proxy.address().port}` };
    await assert.rejects(Git.clone(url, join(folder, "proxied"), { config }));
    assert.equal(asked[0], `${url}/info/refs?service=git-upload-pack`);
    proxy.close();
    await origin.close();
    writeFileSync("stack.mjs", 'import { Container } from "@groundwork/std/cloud/container";');
    await assert.rejects(import("./stack.mjs"), /needs Deno/);
    await assert.rejects(
      async () => await serve({ port: 0, workers: 2 }, import.meta.url),
      /needs Deno/,
    );
  },
  async "every export loads, or says that it needs Deno"() {
    for (const name of process.argv.slice(2)) {
      await import(name).catch((error) => {
        // A runner's set-up files need the services of its global set-up.
        if (/testing\/(?:jest|vitest)$/.test(name) && error.name === "TestServiceError") return;
        if (globalThis.Deno || !/needs Deno/.test(error.message)) throw error;
      });
    }
  },
};

let failed = 0;
for (const [name, run] of Object.entries(examples)) {
  try {
    await run();
    console.log(`ok     ${name}`);
  } catch (error) {
    failed++;
    console.log(`FAILED ${name}: ${error.stack}`);
  }
}
process.exit(failed === 0 ? 0 : 1);

// @ts-nocheck: tests need no type annotations
/** "A call fixes its arguments when it is made", of docs/reference/conventions.md. */
import { Buffer } from "node:buffer";
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Group, LruCache, redisStore, TieredCache } from "../../cache/mod.ts";
import { defineScript, RedisClient, RedisCommands } from "../../cache/redis_client/mod.ts";
import { Git, MemoryRepository } from "../../git/mod.ts";
import { Database } from "../../kv/mod.ts";
import { blob, json, memory, open, table } from "../../orm/mod.ts";
import { JsonLinesParseStream, JsonParseStream } from "../../parser/json/mod.ts";
import { MemoryStorage, RaftCore } from "../../raft/protocol/mod.ts";
import { MemoryNetwork, RaftNode } from "../../raft/mod.ts";
import { SharedChannel } from "../../rpc/concurrency/mod.ts";
import { grpcClient, GrpcError, GrpcServer, status } from "../../rpc/grpc/mod.ts";
import {
  BalancedClient,
  callContext,
  EventFeed,
  HttpRpcClient,
  RpcClient,
  RpcServer,
} from "../../rpc/mod.ts";
import { EngineServer } from "../../servers/postgres/mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { App, client, EventChannel, MemoryChannelBackend, serve } from "../../web/mod.ts";
import {
  connectWebSocket,
  ReconnectingWebSocket,
  upgradeWebSocket,
  WebSocketRooms,
} from "../../web/websocket/mod.ts";

const TEXT = "abc";
const bytesOf = (text) => new TextEncoder().encode(text);
const textOf = (value) => value instanceof Uint8Array ? new TextDecoder().decode(value) : value;
const first = async (items) => {
  for await (const item of await items) return item;
};

/** Makes a call with an argument, and changes that as soon as the call has returned. */
function spoiling(make, spoil) {
  return (call) => {
    const argument = make();
    const result = call(argument);
    spoil(argument);
    return result;
  };
}

// A `Buffer`, since its `slice()` does not copy.
const withBytes = spoiling(() => Buffer.from(TEXT), (bytes) => bytes.fill("z"));
const withObject = spoiling(() => ({ text: TEXT }), (object) => object.text = "zzz");
const withList = spoiling(() => [TEXT], (list) => list[0] = "zzz");

/** The methods that a database and a transaction have in common. */
function storeRows(owner, within) {
  const stored = async (db) => await db.put(bytesOf(TEXT), bytesOf(TEXT));
  const read = (method, inList) => async (db) => {
    await stored(db);
    const found = await within(db, (to) => withBytes((key) => to[method](inList ? [key] : key)));
    return [found].flat()[0] && TEXT;
  };
  return {
    ...writeRows(owner, within),
    [`${owner}.get`]: read("get"),
    [`${owner}.has`]: read("has"),
    [`${owner}.getMany`]: read("getMany", true),
    async [`${owner}.write`](db) {
      await within(db, (to) => withBytes((key) => to.write([{ type: "put", key, value: key }])));
      return db.getSync(bytesOf(TEXT));
    },
  };
}

function writeRows(owner, within) {
  const removal = (remove) => async (db) => {
    await db.put(bytesOf(TEXT), bytesOf(TEXT));
    await within(db, (to) => withBytes((key) => remove(to, key)));
    return !db.hasSync(bytesOf(TEXT)) && TEXT;
  };
  return {
    async [`${owner}.put`](db) {
      await within(db, (to) => withBytes((bytes) => to.put(bytes, bytes)));
      return db.getSync(bytesOf(TEXT));
    },
    [`${owner}.delete`]: removal((to, key) => to.delete(key)),
    [`${owner}.deleteRange`]: removal((to, key) => to.deleteRange(key, bytesOf("b"))),
    [`${owner}.deleteRange with a prefix`]: removal((to, prefix) => to.deleteRange({ prefix })),
  };
}

const callRows = (owner, connect) => ({
  async [`${owner}.call`]({ server, stack }) {
    const rpc = stack.use(await connect(server));
    return await withBytes((bytes) => rpc.call("Echo.value", [bytes])).then(textOf);
  },
  async [`${owner}.service`]({ server, stack }) {
    const echo = stack.use(await connect(server)).service("Echo");
    return (await withObject(echo.value)).text;
  },
  async [`${owner}.call with metadata`]({ server, stack }) {
    const rpc = stack.use(await connect(server));
    return await withObject((metadata) =>
      rpc.call("Echo.metadata", [Promise.resolve(1)], { metadata })
    );
  },
});

const grpcMethod = (name, requestStream) => ({
  path: `/Echo/${name}`,
  requestStream,
  responseStream: false,
  requestSerialize: (bytes) => bytes,
  requestDeserialize: (bytes) => bytes,
  responseSerialize: (bytes) => bytes,
  responseDeserialize: (bytes) => bytes,
});
const ECHO = {
  one: grpcMethod("one", false),
  many: grpcMethod("many", true),
  hedged: grpcMethod("hedged", false),
  header: grpcMethod("header", false),
};

/** A stream's chunk is free once `write()` has resolved, even in the middle of a value. */
const parseRow = (Stream) => async () => {
  const { readable, writable } = new Stream();
  const values = Array.fromAsync(readable);
  const writer = writable.getWriter();
  const chunk = Buffer.from(`"${TEXT}`);
  await writer.write(chunk);
  chunk.fill("z");
  await writer.write(bytesOf('"\n'));
  await writer.close();
  return (await values)[0];
};

/** The only member of a group, and a function that does its work and returns each batch of it. */
function leadingCore() {
  const storage = new MemoryStorage();
  const confState = {
    voters: [1n],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  storage.applySnapshot({ index: 1, term: 1, confState, data: new Uint8Array() });
  const core = new RaftCore({ id: 1n, storage, random: () => 0 });
  const work = () => {
    const batches = [];
    while (core.hasReady) {
      batches.push(core.ready());
      storage.append(batches.at(-1).entries);
      core.advance();
    }
    return batches;
  };
  core.campaign();
  work();
  return { core, work };
}

async function responseOf(handler) {
  return await new App().get("/", handler).fetch(new Request("http://localhost/"));
}

const files = table("files", { content: blob(), about: json() });

async function withFiles(db) {
  await db.createTables(files);
  return db;
}

const ORM_ROWS = {
  async "an insert"(db) {
    const insert = (content) => db.insert(files).values({ content }).returning().find();
    return (await withBytes(insert))[0].content;
  },
  async "an insert of JSON"(db) {
    const insert = (about) => db.insert(files).values({ about }).returning().find();
    return (await withObject(insert))[0].about.text;
  },
};

/** For each subject, what its rows are given, and the rows. Each returns what arrived: `TEXT`. */
const SUBJECTS = {
  kv: {
    forEach: async (stack) => stack.use(await Database.open(stack.use(temporaryFolder()).path)),
    rows: {
      ...storeRows("Database", (db, run) => run(db)),
      ...storeRows("Transaction", (db, run) => db.transaction(run)),
      ...writeRows("Batch", (db, run) => run(db.batch()).write()),
      async "Batch.add"(db) {
        await withBytes((key) => db.batch().add({ type: "put", key, value: key })).write();
        return db.getSync(bytesOf(TEXT));
      },
      async "Database.iterator"(db) {
        await db.put(bytesOf(TEXT), bytesOf(TEXT));
        return (await first(withBytes((prefix) => db.iterator({ prefix }))))[1];
      },
      async "Namespace.put"(db) {
        const space = db.namespace("n", { valueEncoding: "json" });
        await withBytes((key) => withObject((value) => space.put(key, value, { sync: true })));
        return space.getSync(bytesOf(TEXT)).text;
      },
      async "Namespace.putOperation"(db) {
        const space = db.namespace("n");
        await db.write([withBytes((bytes) => space.putOperation(bytes, bytes))]);
        return space.getSync(bytesOf(TEXT));
      },
    },
  },
  cache: {
    async forAll(stack) {
      const server = stack.use(await RedisServer.start({ port: 0 }));
      return stack.use(await RedisClient.connect({ port: server.port }));
    },
    rows: {
      async "RedisClient.set"(redis) {
        await withBytes((bytes) => redis.set("set", bytes));
        return await redis.get("set");
      },
      "RedisClient.command": (redis) => withBytes((bytes) => redis.command("ECHO", bytes)),
      "RedisClient.eval of a script that the server lacks": (redis) =>
        withBytes((bytes) => redis.eval(defineScript("return ARGV[1]"), [], [bytes])),
      "RedisClient.multi": async (redis) =>
        (await withBytes((bytes) => redis.multi().command("ECHO", bytes)).exec())[0],
      async "RedisClient.scan"(redis) {
        await redis.set(TEXT, "1");
        return await first(withBytes((match) => redis.scan({ match })));
      },
      async "RedisClient.sscan"(redis) {
        await redis.del(TEXT);
        await redis.sadd(TEXT, TEXT);
        return await first(withBytes((key) => redis.sscan(key, { match: key })));
      },
      async "RedisClient.transaction"(redis) {
        let attempts = 0;
        await withBytes((key) =>
          redis.transaction([key], async (session) => {
            if (attempts++ === 0) await redis.set(TEXT, "changed");
            return session.multi().get(TEXT);
          })
        );
        return attempts === 2 && TEXT;
      },
      async "RedisClient.subscribe"(redis) {
        await using subscription = await withBytes((channel) => redis.subscribe(channel));
        return await redis.publish(TEXT, TEXT) === 1 && (await first(subscription)).channel;
      },
      async "TieredCache.set"(redis) {
        const local = new LruCache({ maxEntries: 1, ttlMs: 3_600_000 });
        const cache = new TieredCache(local, redisStore(redis, { prefix: "tiered:" }));
        // The second write waits for the first.
        await Promise.all([cache.set("k", {}), withObject((value) => cache.set("k", value))]);
        local.clear();
        return (await cache.get("k")).text;
      },
      async "the loader of a Group"() {
        const buffer = new Uint8Array(TEXT.length);
        const load = (key) => Promise.resolve(buffer.set(bytesOf(key)) ?? buffer);
        const group = new Group({ name: "g", maxBytes: 1_000, load });
        await group.get(TEXT);
        await group.get("zzz");
        return await group.get(TEXT);
      },
    },
  },
  raft: {
    async forAll(stack) {
      const stateMachine = {
        apply: (entries) => entries.map(({ data }) => textOf(data)),
        snapshot: () => new Uint8Array(),
        restore() {},
      };
      const transport = new MemoryNetwork().transport(1n);
      const members = new Map([[1n, ""]]);
      const onRequest = (data) => data;
      return stack.use(
        await RaftNode.start({ id: 1n, members, stateMachine, transport, onRequest }),
      );
    },
    rows: {
      "RaftNode.propose": async (node) => (await withBytes((data) => node.propose(data))).result,
      "RaftCore.propose"() {
        const { core, work } = leadingCore();
        withBytes((data) => core.propose(data));
        return work().flatMap(({ committedEntries }) => committedEntries).at(-1).data;
      },
      "RaftCore.readIndex"() {
        const { core, work } = leadingCore();
        withBytes((context) => core.readIndex(context));
        const [read] = work().flatMap(({ readStates }) => readStates);
        return Object.values(read).find((part) => part instanceof Uint8Array);
      },
      "RaftNode.ask": (node) => withBytes((data) => node.ask(data)),
    },
  },
  rpc: {
    async forAll(stack) {
      const Echo = { value: (value) => textOf(value), metadata: () => callContext().metadata.text };
      return { server: stack.use(await RpcServer.start({ port: 0, services: { Echo } })), stack };
    },
    rows: {
      ...callRows("RpcClient", (server) => RpcClient.connect(server.url)),
      ...callRows("BalancedClient", (server) => BalancedClient.connect([server.url])),
      async "HttpRpcClient.service"({ server }) {
        const rpc = new HttpRpcClient("http://localhost/", { fetch: server.post });
        return (await withObject(rpc.service("Echo").value)).text;
      },
      async "EventFeed.publish"() {
        const feed = new EventFeed();
        withObject((data) => feed.publish(1, data));
        return (await first(feed.after(0))).data.text;
      },
      async "SharedChannel.send"() {
        const channel = new SharedChannel(64);
        await channel.send(new Uint8Array(64));
        const sending = withBytes((bytes) => channel.send(bytes));
        await channel.receive();
        await sending;
        return await channel.receive();
      },
    },
  },
  gRPC: {
    async forAll(stack) {
      let attempts = 0;
      const service = new GrpcServer().add(ECHO, {
        one: (call) => call.request,
        many: async (requests) => (await Array.fromAsync(requests)).at(-1),
        hedged({ request }) {
          if (attempts++ === 0) throw new GrpcError(status.UNAVAILABLE, "Try again");
          return request;
        },
        header: (call) => call.metadata.get("text-bin")[0],
      });
      const server = stack.use(await service.start({ port: 0, hostname: "127.0.0.1" }));
      const hedgingPolicy = {
        maxAttempts: 2,
        hedgingDelay: "3600s",
        nonFatalStatusCodes: ["UNAVAILABLE"],
      };
      const methodConfig = [{ name: [{ service: "Echo", method: "hedged" }], hedgingPolicy }];
      const options = { serviceConfig: { methodConfig } };
      return stack.use(grpcClient(ECHO, `127.0.0.1:${server.port}`, options));
    },
    rows: {
      "binary metadata": (echo) =>
        withBytes((bytes) => echo.header(bytesOf(""), { metadata: { "text-bin": bytes } })),
      "a unary call": (echo) => withBytes((bytes) => echo.one(bytes)),
      "an array of requests": (echo) => withBytes((bytes) => echo.many([bytes, bytes])),
      "a hedged call": (echo) => withBytes((bytes) => echo.hedged(bytes)),
    },
  },
  web: {
    forAll(stack) {
      const echo = async (request, info) =>
        request.method === "POST"
          ? new Response(await request.text())
          : upgradeWebSocket(request, info, (socket) => socket.readable.pipeTo(socket.writable));
      const server = stack.use(serve({ port: 0, hostname: "127.0.0.1" }, echo));
      return `127.0.0.1:${server.port}`;
    },
    rows: {
      async "HttpClient.request"(host) {
        await using http = new HttpClient();
        const post = (body) => http.request(`http://${host}/`, { method: "POST", body });
        return await (await withBytes(post)).text();
      },
      async "client()"(host) {
        const response = await withObject((json) => client(`http://${host}`).post("/", { json }));
        return (await response.json()).text;
      },
      async "WebSocketConnection.send"(host) {
        await using socket = await connectWebSocket(`ws://${host}/`);
        withBytes((bytes) => socket.send(bytes));
        return await socket.receive();
      },
      async "ReconnectingWebSocket.send"(host) {
        const { promise, resolve } = Promise.withResolvers();
        await using socket = new ReconnectingWebSocket(`ws://${host}/`, { onMessage: resolve });
        withBytes((bytes) => socket.send(bytes));
        return await promise;
      },
      async "WebSocketRooms.broadcast"(host) {
        await using backend = new MemoryChannelBackend();
        await using socket = await connectWebSocket(`ws://${host}/`);
        const rooms = new WebSocketRooms({ backend });
        await rooms.join("room", socket);
        withBytes((bytes) => rooms.broadcast("room", bytes));
        // A message comes as it was sent, or in a frame after the notices of its room.
        for await (const message of socket) {
          if (message instanceof Uint8Array) return message;
          const { base64 } = JSON.parse(message);
          if (base64 !== undefined) return atob(base64);
        }
      },
      async "EventChannel.publish"() {
        const channel = new EventChannel();
        const { body } = await responseOf((c) =>
          c.sse((stream) => {
            const sending = channel.sendTo(stream);
            withObject((data) => channel.publish({ data }));
            return sending;
          })
        );
        for await (const chunk of body) {
          const data = /^data: (.+)$/m.exec(textOf(chunk));
          if (data !== null) return JSON.parse(data[1]).text;
        }
      },
      "Context.body": async () =>
        (await responseOf((c) => withBytes((body) => c.body(body)))).text(),
      "Context.json": async () =>
        (await (await responseOf((c) => withObject((value) => c.json(value)))).json()).text,
      "BodyWriter.write": async () =>
        (await responseOf((c) => c.stream((writer) => withBytes((chunk) => writer.write(chunk)))))
          .text(),
    },
  },
  git: {
    async forAll(stack) {
      const config = { "user.name": "Ada", "user.email": "ada@example.com" };
      const git = await Git.init(stack.use(temporaryFolder()).path, { config });
      await Deno.writeTextFile(`${git.directory}/${TEXT}`, TEXT);
      await git.stage([TEXT]);
      await git.commit("First");
      await git.branch("side");
      return git;
    },
    rows: {
      "Git.run": async (git) => (await withBytes((input) => git.run(["stripspace"], input))).trim(),
      "Git.runBytes": async (git) =>
        textOf(await withBytes((input) => git.runBytes(["stripspace"], input))).trim(),
      async "Git.run's array"(git) {
        const args = ["check-ref-format", "--branch", TEXT];
        const output = git.run(args);
        args[2] = "zzz";
        return (await output).trim();
      },
      async "Git.commitFiles"(git) {
        await withBytes((content) =>
          git.commitFiles("Second", { second: content }, { branch: "side" })
        );
        return await git.readFile("side", "second");
      },
      async "Git.commitEdit"(git) {
        const options = { branch: "side", base: await git.resolve("side") };
        await withBytes((content) => git.commitEdit("Third", { third: content }, options));
        return await git.readFile("side", "third");
      },
      async "Git.setConfig"(git) {
        await withList((values) => git.setConfig("a.b", values));
        return await git.getConfig("a.b");
      },
      "an array among the options": async (git) =>
        (await withList((paths) => git.log("HEAD", { paths }))).length === 1 && TEXT,
      async "Git.stage"(git) {
        await Deno.writeTextFile(`${git.directory}/${TEXT}`, "changed");
        await withList((paths) => git.stage(paths));
        return (await git.run(["diff", "--cached", "--name-only", "--", TEXT])).trim();
      },
      "MemoryRepository.add"() {
        const repository = new MemoryRepository();
        return repository.objects.read(withBytes((content) => repository.add("a", content))).data;
      },
      "MemoryObjectStore.write"() {
        const { objects } = new MemoryRepository();
        return objects.read(withBytes((data) => objects.write("blob", data))).data;
      },
    },
  },
  "the ORM on SQLite": { forAll: (stack) => withFiles(stack.use(memory())), rows: ORM_ROWS },
  "the ORM on PostgreSQL": {
    async forAll(stack) {
      const server = stack.use(await EngineServer.start({ port: 0 }));
      return await withFiles(stack.use(await open(server.url)));
    },
    rows: ORM_ROWS,
  },
  parser: {
    rows: {
      JsonParseStream: parseRow(JsonParseStream),
      JsonLinesParseStream: parseRow(JsonLinesParseStream),
    },
  },
};

for (const [subject, { forAll, forEach, rows }] of Object.entries(SUBJECTS)) {
  ifAllowed.test(`the calls of ${subject} fix their arguments when they are made`, async () => {
    await using stack = new AsyncDisposableStack();
    const shared = await forAll?.(stack);
    const faults = {};
    for (const [name, row] of Object.entries(rows)) {
      try {
        const arrived = textOf(await row(await forEach?.(stack) ?? shared));
        if (arrived !== TEXT) faults[name] = arrived;
      } catch (error) {
        faults[name] = String(error);
      }
    }
    assertEquals(faults, {});
  });
}

Deno.test("no Redis command hands the caller's bytes to a client, a cluster or a transaction", () => {
  const bytes = bytesOf(TEXT);
  const sent = [];
  const execute = (words) => new Promise(() => sent.push(words));
  const commands = new RedisCommands({ execute, executeBlocking: execute });
  const shapes = [[bytes], [bytes, bytes], [bytes, bytes, bytes], [bytes, [bytes], [bytes]]];
  for (const name of Object.getOwnPropertyNames(RedisCommands.prototype)) {
    for (const args of shapes) {
      try {
        commands[name](...args)?.catch?.(() => {});
      } catch {
        // The command takes arguments of another shape.
      }
    }
  }
  assert(new Set(sent.map(([name]) => name)).size > 100);
  assertEquals(sent.filter((words) => words.includes(bytes)).map(([name]) => name), []);
});

/** Members of the reference that take bytes and have no row, by the reason. */
const EXEMPT = {
  "is done with the bytes when it returns": [
    /\.\w+Sync$/,
    /\.decode$/,
    /^FileObjectStore\.(readRaw|write|writeLoose)$/,
    /^(Hasher\.update|Pack\.findRaw|DeltaIndex\.make)$/,
    /^(StorageFile|DiskFile)\./,
  ],
  "encodes its arguments before its first wait": [/^RaftNode\.changeMembership$/],
  "is implemented by the program or the runtime, and called by the library": [
    /^\w+Options\./,
    /^(CacheDatabase|DenoKv|DiffDriver|ObjectStore|MessageSocket|TransportHandler)\./,
    /StateMachine\./,
  ],
  "is a byte stream, or reads an iterable": [
    /^(ByteStream|RpcStream|ServerSocket|UpgradedConnection|CopyBoth)\./,
    /^(FileObjectStore\.writeStream|PostgresPool\.copyIn)$/,
  ],
  "takes over the frames of a Raft member": [/^(Rpc)?Transport\./],
};

ifAllowed.test("every member of the reference that takes bytes has a row or a reason", () => {
  const root = new URL("../../docs/api/", import.meta.url);
  const members = new Set();
  for (const folder of Deno.readDirSync(root)) {
    if (!folder.isDirectory) continue;
    for (const { name } of Deno.readDirSync(new URL(`${folder.name}/`, root))) {
      const page = Deno.readTextFileSync(new URL(`${folder.name}/${name}`, root));
      for (const section of page.split("\n## `").slice(1)) {
        const owner = section.slice(0, section.indexOf("`"));
        const rows = section.matchAll(
          /^\| (?:static )?`(?<member>\w+)\??` \| `(?<takes>[^`]*)=>/gm,
        );
        for (const { groups: { member, takes } } of rows) {
          if (takes.includes("Uint8Array")) members.add(`${owner}.${member}`);
        }
      }
    }
  }

  const tested = Object.values(SUBJECTS).flatMap(({ rows }) => Object.keys(rows));
  const exempt = Object.values(EXEMPT).flat();
  const isCovered = (name) => tested.includes(name) || exempt.some((each) => each.test(name));
  assert(members.has("Batch.put"));
  assertEquals([...members].filter((name) => !isCovered(name)), []);
});

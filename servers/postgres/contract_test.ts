import { assertEquals, assertRejects } from "@std/assert";
import { appendFileSync, cpSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { serverContract, type SubjectClient } from "../../_internal/testing/server_contract.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { parseConnectionUrl, PostgresConnection, PostgresError } from "../../orm/postgres/mod.ts";
import { clusters } from "./engine.ts";
import { Engine, EngineServer, type EngineServerOptions } from "./mod.ts";
import { FORMATS } from "./session/folder_keys.ts";

/** Starts a server with an engine of its own, and a table. */
async function start(options: EngineServerOptions): Promise<EngineServer> {
  const server = await EngineServer.start(options);
  await server.engine.query("CREATE TABLE IF NOT EXISTS pairs (key text PRIMARY KEY, value text)");
  const close = server.close.bind(server);
  // After a failed write, closing reports that failure again.
  return Object.assign(server, { close: () => close().catch(() => {}) });
}

function connect(url: string, ca?: string): Promise<PostgresConnection> {
  const trust = ca && { sslMode: "verify-full" as const, caCertificates: [ca] };
  return PostgresConnection.connect({ ...parseConnectionUrl(url), ...trust });
}

async function connectClient(url: string, ca?: string): Promise<SubjectClient> {
  const connection = await connect(url, ca);
  return {
    put: (key, value) =>
      connection.query(
        "INSERT INTO pairs VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2",
        [key, value],
      ),
    async get(key) {
      const text = "SELECT value FROM pairs WHERE key = $1";
      return (await connection.query<{ value: string }>(text, [key])).rows[0]?.value;
    },
    [Symbol.asyncDispose]: () => connection.close(),
  };
}

serverContract<EngineServer>({
  name: "EngineServer",
  start,
  startOnFolder: (dataDir) => start({ dataDir }),
  connect: connectClient,
  login: (url, password) => connectClient(url.replace(/:\w+@/, password ? `:${password}@` : "@")),
  hasRandomPassword: true,
  smallLimits: { maxMessageBytes: 100_000 },
  provokeLog: (server) => connect(server.url.replace(/:\w+@/, ":wrong@")).catch(() => {}),
  forgery: { path: "/", body: "INSERT INTO pairs VALUES ('forged', 'yes');" },
  async waitOnServer(server) {
    await using connection = await connect(server.url);
    await connection.query("SELECT pg_sleep(0.05)");
  },
  async startMinute(server) {
    const connection = await connect(server.url);
    await connection.script("SET idle_in_transaction_session_timeout = '1min'; BEGIN");
    return async () => {
      if (server.stats().connections > 0) return false;
      await connection.ended;
      return true;
    };
  },
  async flood(url, stall) {
    const connection = await connect(url);
    stall();
    connection.script("SELECT repeat('x', 10000) || g FROM generate_series(1, 60000) g")
      .catch(() => {});
    return { [Symbol.asyncDispose]: () => Promise.resolve(connection.destroy()) };
  },
  async echoJson(server, json) {
    await using connection = await connect(server.url);
    await connection.script("CREATE TABLE documents (a json, b jsonb)");
    await connection.query("INSERT INTO documents VALUES ($1::text::json, $1::text::jsonb)", [
      json,
    ]);
    await connection.script(`UPDATE documents SET b = b || '{"more": 1}'`);
    const text = "SELECT a::text, b::text, jsonb_path_query(b, '$')::text c FROM documents";
    return Object.values((await connection.query<Record<string, string>>(text)).rows[0]!);
  },
  async withFailingCallbacks(fail) {
    await using engine = await Engine.open(undefined, { log: fail });
    await engine.createFunction("one() RETURNS int", fail);
    await engine.createFunction("many() RETURNS SETOF int", () => ({
      [Symbol.asyncIterator]: () => ({ next: fail, return: fail }),
    }));
    await engine.attach("source", fail, { columns: { n: "int" } });
    await using listener = engine.session({ onNotice: fail, onNotification: fail });
    await listener.query("LISTEN news; DROP TABLE IF EXISTS absent");
    await using server = await EngineServer.start({ engine, log: fail });
    await using connection = await connect(server.url);
    await connection.script("NOTIFY news");
    const caught =
      "DO $$ BEGIN PERFORM one(); EXCEPTION WHEN OTHERS THEN RAISE '%', SQLERRM; END $$";
    const told = [];
    for (const text of ["SELECT one()", "SELECT many()", "TABLE source", caught]) {
      const error = await assertRejects(() => connection.script(text), PostgresError);
      told.push(error.message + JSON.stringify(error.fields));
    }
    return told;
  },
  notApplicable: {
    "stale socket": "the socket's name follows from the port; see engine_server_test.ts",
  },
});

storeContract({
  name: "Engine",
  fixtures: {
    folder: new URL("./testdata/folders/engine/", import.meta.url),
    format: FORMATS.latest,
  },
  async open(folder, log) {
    const engine = await Engine.open(folder, { log });
    await engine.query(
      "CREATE TABLE IF NOT EXISTS pairs (key text PRIMARY KEY, value text)",
    );
    await engine.query("CREATE SEQUENCE IF NOT EXISTS positions");
    let lastId = 0;
    return {
      async put(key, value) {
        const text = "INSERT INTO pairs VALUES ($1, $2) RETURNING nextval('positions')::int AS id";
        lastId = (await engine.query<{ id: number }>(text, [key, value])).rows[0]!.id;
      },
      position: () => lastId,
      async get(key) {
        const text = "SELECT value FROM pairs WHERE key = $1";
        return (await engine.query<{ value: string }>(text, [key])).rows[0]?.value;
      },
      isHealthy: () => engine.failure === undefined,
      async settle() {
        const { folder } = clusters.get(engine)!;
        await folder!.checkpoint();
        await folder!.store.compactRange();
      },
      async readEverything() {
        for (const text of ["TABLE pairs", "SELECT string_agg(value, ',') FROM pairs"]) {
          await engine.query(text).catch((error) => assertEquals(error.code, "53200"));
        }
        await using server = await EngineServer.start({ engine });
        await using connection = await connect(server.url);
        await connection.copyOut("COPY pairs TO STDOUT").pipeTo(new WritableStream());
      },
      // After a failed write, closing reports that failure again.
      [Symbol.asyncDispose]: () =>
        engine.close().catch((error) => assertEquals(error.code, "58030")),
    };
  },
  smallHeapMib: 192,
  advice: /postgres repair \S+$/,
  repair: (folder) => Engine.repair(folder),
  async verify(folder) {
    // Opening the engine cuts off a torn tail, so it gets a copy.
    using copy = temporaryFolder();
    cpSync(folder, copy.path, { recursive: true });
    await using engine = await Engine.open(copy.path).catch(() => undefined);
    return (await engine?.verify())?.length === 0;
  },
  tear(folder) {
    const path = join(
      folder,
      readdirSync(folder).filter((name) => name.endsWith(".log")).sort().at(-1)!,
    );
    const header = new Uint8Array([1, 2, 3, 4, 200, 0, 1, 9, 9, 9, 9]);
    appendFileSync(path, header);
    return { path, sizeBytes: header.length };
  },
});

/** The console's page for the Redis server: its keys, its figures as they change, and a box for commands. */
import { Buffer } from "node:buffer";
import { RespErrorReply } from "../../../servers/redis/mod.ts";
import { splitArguments, utf8ByteString } from "../../../servers/redis/internal.ts";
import type { Context } from "../../../web/mod.ts";
import { type OpenRedis, RedisSession } from "./_session.ts";
import { REDIS } from "./definition.ts";
import type { ConsoleMount, ConsolePage } from "../../stack/service.ts";
import { mountLive } from "../../console/live_view.ts";
import { formatNumber, formatSize } from "../../console/format.ts";
import { describeActivity } from "./_activity.ts";
import { decode } from "./_reply.ts";
import { createKey, describeNewKey } from "./_new_key.ts";
import { changeValue, describeValue, MAX_FORM_BYTES, toHex } from "./_value.ts";
import { serveModule } from "../../console/assets.ts";
import { TabSessions } from "../../console/tab_sessions.ts";
import { CommandSession, complete, runCommand, select } from "./_command_box.ts";
import { countKeys, deleteKeys, describeKeys, type KeyRange, readLevel } from "./_key_tree.ts";
import { describePubSub, listen, publish } from "./_pub_sub.ts";
import { describeSlowLog } from "./_slow_log.ts";
import { STYLE, TEMPLATE } from "./_page_markup.ts";

export { formatReply } from "./_reply.ts";
import { hidePasswords } from "../../console/hide_passwords.ts";

/** Keys on a page, about: a step of SCAN may give a few more. */
const PAGE_KEYS = 50;
/** Positions that one step of SCAN looks at, and the most steps for a page. */
const SCAN_COUNT = 100;
const MAX_SCAN_STEPS = 200;
const MAX_INPUT = 10_000;
/** A place among the elements of a key: a cursor, an index or the ID of an entry. */
const POSITION = /^\d{1,20}(?:-\d{1,20})?$/;
const VIEWS = { "": "Tree", list: "List", live: "Live", pubsub: "Pub/Sub", slow: "Slow log" };
const NOT_RUNNING = "The server does not run.";

type LinkTo = (parameters: Record<string, string>, route?: string) => string;

interface Tile {
  id: string;
  label: string;
  value: string;
}

/** The figures of the page that change: what is polled. What the console itself does is left out. */
function tilesOf(server: OpenRedis): Tile[] {
  const { ownUse } = server;
  const { keys, ...stats } = server.stats();
  const hits = stats.hits - ownUse.hits;
  const all = hits + stats.misses - ownUse.misses;
  const rate = ownUse.rateOf(ownUse.commandsOfOthers(stats.commands));
  return [
    { id: "redis-keys", label: "Keys", value: formatNumber(keys) },
    { id: "redis-memory", label: "Memory", value: formatSize(stats.memoryBytes) },
    { id: "redis-ops", label: "Commands a second", value: formatNumber(Math.round(rate)) },
    {
      id: "redis-hits",
      label: "Hit rate",
      value: all <= 0 ? "–" : `${(100 * hits / all).toFixed(1)} %`,
    },
    {
      id: "redis-clients",
      label: "Clients",
      value: formatNumber(Math.max(0, stats.connections - ownUse.sessions)),
    },
  ];
}

/** Returns a function that makes an address of the page, with some parameters besides those that are `kept`. */
function linker(path: string, kept: Record<string, string>): LinkTo {
  return (parameters, route = "") => {
    const given = Object.entries({ ...kept, ...parameters })
      .filter(([name, value]) => value !== "" && !(name === "db" && value === "0"));
    return `${path}${route}?${new URLSearchParams(given)}`;
  };
}

function rangeOf(c: Context): KeyRange {
  const hex = c.query("prefix", "");
  // What is not read of a prefix would widen a deletion.
  if (!/^(?:[\da-f]{2})*$/.test(hex)) throw new Error("The prefix is not in hexadecimal.");
  const prefix = Buffer.from(hex, "hex").toString("latin1");
  return { prefix, match: utf8ByteString(c.query("match", "")) };
}

function databaseOf(c: Context): string {
  return c.query("db") || "0";
}

/** Links to the first database, the current one, and all that have keys. */
async function databasesOf(
  session: RedisSession,
  db: string,
  linkTo: LinkTo,
): Promise<Record<string, unknown>[]> {
  const counts = new Map([["0", 0], [db, 0]]);
  for (const [name, value] of await session.info("keyspace")) {
    if (/^db\d+$/.test(name)) counts.set(name.slice(2), Number(/keys=(\d+)/.exec(value)?.[1]));
  }
  return [...counts].sort(([a], [b]) => Number(a) - Number(b)).map(([number, keys]) => ({
    number,
    keys: formatNumber(keys),
    href: linkTo({ db: number, match: "" }),
    isCurrent: number === db,
  }));
}

/** A page of the keys that match a pattern, from a cursor of SCAN on. */
async function keysOf(
  session: RedisSession,
  { match, cursor, hex }: Record<"match" | "cursor" | "hex", string>,
  linkTo: LinkTo,
): Promise<Record<string, unknown>> {
  const names = new Set<string>();
  const pattern = match === "" ? [] : ["MATCH", utf8ByteString(match)];
  let next = cursor;
  for (let step = 0; step < MAX_SCAN_STEPS && names.size < PAGE_KEYS; step++) {
    const count = match === "" ? PAGE_KEYS - names.size : SCAN_COUNT;
    const [reply] = await session.ask([["SCAN", next, ...pattern, "COUNT", String(count)]]);
    if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
    const [after, found] = reply as [string, string[]];
    for (const name of found) names.add(name);
    next = after;
    if (next === "0") break;
  }
  return {
    keys: (await describeKeys(session, [...names])).map((key) => ({
      ...key,
      href: linkTo({ cursor: cursor === "0" ? "" : cursor, hex: key.hex }),
      isCurrent: key.hex === hex,
    })),
    first: cursor === "0" ? undefined : linkTo({}),
    next: next === "0" ? undefined : linkTo({ cursor: next }),
    pages: cursor !== "0" || next !== "0",
    nothing: next !== "0"
      ? "None on this page; there may be some on the next."
      : match === ""
      ? "Set one here, or with any Redis client."
      : "Nothing matches this pattern.",
  };
}

function running(address: () => OpenRedis | undefined): OpenRedis {
  const current = address();
  if (current === undefined) throw new Error(NOT_RUNNING);
  return current;
}

/** Registers the routes of the command box. */
function mountCommands(console: ConsoleMount, address: () => OpenRedis | undefined): void {
  const sessions = new TabSessions<CommandSession>();
  sessions.mount(console, (c) => CommandSession.open(running(address), databaseOf(c)));
  console.post("/command", async (c) => {
    const line = await c.lazyReq.text();
    const outcome = await sessions.use(
      c.query("session", ""),
      c.lazyReq.signal,
      (session) => session.run(line),
    )
      .catch(({ message }) => ({ reply: `(error) ${message}` }));
    return c.json(outcome);
  });
}

/**
 * Registers the routes that pass over all keys or listen to channels. They respond with JSON lines,
 * and end if the client leaves.
 */
function mountStreams(console: ConsoleMount, address: () => OpenRedis | undefined): void {
  type Pass = (session: RedisSession, range: KeyRange) => AsyncIterable<object> | Promise<object>;

  async function* linesOf(c: Context, pass: Pass): AsyncGenerator<string> {
    // A subscription has no end of its own, and would hold up that of the stack.
    const signal = AbortSignal.any([c.lazyReq.signal, console.context.signal]);
    try {
      using cleanup = new DisposableStack();
      const session = cleanup.use(await RedisSession.to(running(address), Infinity));
      const end = () => session[Symbol.dispose]();
      signal.throwIfAborted();
      signal.addEventListener("abort", end);
      cleanup.defer(() => signal.removeEventListener("abort", end));

      await select(session, databaseOf(c));
      const results = pass(session, rangeOf(c));
      for await (const result of results instanceof Promise ? [results] : results) {
        yield `${JSON.stringify(result)}\n`;
      }
    } catch (error) {
      yield `${JSON.stringify({ problem: (error as Error).message })}\n`;
    }
  }

  const respond = (pass: Pass) => (c: Context): Response =>
    new Response(ReadableStream.from(linesOf(c, pass)).pipeThrough(new TextEncoderStream()), {
      headers: { "content-type": "application/x-ndjson", "cache-control": "no-store" },
    });
  console.get("/tree", respond(readLevel));
  console.get("/count", respond(countKeys));
  console.post("/delete", (c) => {
    const maxCount = Number(c.query("count") ?? Infinity);
    return respond((session, range) => deleteKeys(session, range, maxCount))(c);
  });
  console.post("/subscribe", respond((session, { match }) => listen(session, match)));
}

/** Registers the routes that add and change a key. `show` answers with the page after a refusal. */
function mountChanges(
  console: ConsoleMount,
  address: () => OpenRedis | undefined,
  show: (c: Context, more: Record<string, unknown>) => Promise<Response>,
): void {
  /** Returns the parameters of the page that shows the result. */
  type Change = (session: RedisSession, sent: FormData, c: Context) => Promise<URLSearchParams>;

  const route = (pattern: string, change: Change) =>
    console.post(pattern, async (c) => {
      const sent = await c.lazyReq.formData();
      try {
        using session = await RedisSession.to(running(address));
        await select(session, databaseOf(c));
        // A page of its own, so that loading it again changes nothing.
        return c.redirect(`${console.path}?${await change(session, sent, c)}`, 303);
      } catch (error) {
        return await show(c, { problem: (error as Error).message, hex: sent.get("hex"), sent });
      }
    }, { maxBodyBytes: MAX_FORM_BYTES });

  route("/create", async (session, sent, c) => {
    const { new: type = "", ...kept } = Object.fromEntries(c.url.searchParams);
    const hex = toHex(await createKey(session, type, sent));
    return new URLSearchParams({ ...kept, hex, done: "Added." });
  });
  route("/key", async (session, sent) => {
    const { done, hex } = await changeValue(session, sent);
    const back = new URL(String(sent.get("back")), "http://console/redis").searchParams;
    if (hex !== undefined) back.set("hex", hex);
    back.set("done", done);
    return back;
  });
}

/** The page `/redis` of the server at `address`, which is undefined while it does not run. */
export function redisPage(address: () => OpenRedis | undefined): ConsolePage {
  return {
    ...REDIS.page,
    mount(console) {
      console.template(TEMPLATE);
      const options = {
        scripts: [serveModule(console, "redis")],
        styles: [console.asset("redis.css", STYLE)],
      };
      const show = async (
        c: Context,
        more: Record<string, unknown> = {},
        db = databaseOf(c),
      ): Promise<Response> => {
        const current = address();
        const empty = { db, hasKeys: true, tiles: [], keys: [], command: "", reply: "", ...more };
        if (current === undefined) {
          return console.render(c, { ...empty, problem: NOT_RUNNING }, options);
        }
        const query = new URL(c.lazyReq.url).searchParams;
        const parameter = (name: string) => (query.get(name) ?? "").slice(0, MAX_INPUT);
        const match = parameter("match");
        const cursor = /^[0-9]{1,20}$/.test(parameter("cursor")) ? parameter("cursor") : "0";
        const hex = more["hex"] as string | undefined ?? query.get("hex") ?? undefined;
        const sent = more["sent"] as FormData | undefined;
        const cli = current.command && hidePasswords(current.command);
        // The links of pages are older than the tree.
        const asked = query.has("cursor") ? "list" : parameter("view");
        const view = Object.hasOwn(VIEWS, asked) ? asked : "";
        const linkTo = linker(console.path, { db, match, view });
        const data: Record<string, unknown> = {
          match,
          cli,
          addLink: linkTo({ new: "string" }),
          done: parameter("done"),
          isLive: view === "live",
          isList: view === "list",
          tabs: Object.entries(VIEWS).map(([id, title]) => ({
            title,
            href: linkTo({ view: id }),
            isCurrent: id === view,
          })),
          ...empty,
          hasKeys: view === "" || view === "list",
        };
        try {
          using session = await RedisSession.to(current);
          data.tiles = tilesOf(current);
          data.databases = await databasesOf(session, db, linkTo);
          await select(session, db);
          Object.assign(data, await keysOf(session, { match, cursor, hex: hex ?? "" }, linkTo));
          data.activity = await describeActivity(session);
          if (view === "pubsub") data.pubSub = await describePubSub(session);
          if (view === "slow") data.slowLog = await describeSlowLog(session);
          if (query.has("new")) {
            data.newKey = await describeNewKey(session, parameter("new"), linkTo, sent);
          } else if (hex !== undefined) {
            const key = Buffer.from(hex, "hex").toString("latin1");
            const at = POSITION.test(parameter("at")) ? parameter("at") : "";
            const value = await describeValue(
              session,
              { key, at, find: parameter("find") },
              (more) => linkTo({ cursor: cursor === "0" ? "" : cursor, ...more }),
            );
            const typed = {
              typedValue: sent?.get("value"),
              typedName: sent?.get("name"),
              typedFirst: sent?.get("first") ?? "",
              typedPlace: sent?.get("place") ?? "",
              typedReplacement: sent?.get("replacement") ?? "",
              typedSecond: sent?.get("second") ?? "",
            };
            if (value !== undefined) data.value = { ...value, ...typed, db };
            else data.problem ??= "There is no such key any more.";
          }
        } catch (error) {
          data.problem = `Cannot read the keys: ${(error as Error).message}`;
        }
        return console.render(c, data, options);
      };
      console.get("/", (c) => show(c));
      mountCommands(console, address);
      mountStreams(console, address);
      mountLive(console, () => address()?.activity);
      console.get("/stats", (c) => {
        const current = address();
        if (current === undefined) return c.text(`${NOT_RUNNING}\n`, 503);
        return c.json(tilesOf(current));
      });
      console.post("/", async (c) => {
        const command = String((await c.lazyReq.formData()).get("command") ?? "");
        const current = address();
        if (current === undefined || command.trim() === "") return await show(c, { command });
        try {
          using session = await RedisSession.forUser(current);
          await select(session, databaseOf(c));
          const reply = await runCommand(session, command);
          // Each request has a new session, so the page follows a SELECT.
          const [name, number] = splitArguments(utf8ByteString(command)) ?? [];
          const selected = name?.toLowerCase() === "select" ? number : undefined;
          return await show(c, { command, reply }, reply === "OK" ? selected : undefined);
        } catch (error) {
          return await show(c, { command, reply: `(error) ${(error as Error).message}` });
        }
      });
      console.post("/publish", async (c) => {
        const form = await c.lazyReq.formData();
        try {
          using session = await RedisSession.to(running(address));
          return c.json(await publish(session, form));
        } catch (error) {
          return c.text((error as Error).message, 503);
        }
      });
      console.post("/slow", async (c) => {
        try {
          using session = await RedisSession.to(running(address));
          const [reply] = await session.ask([["SLOWLOG", "RESET"]]);
          if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
          return c.redirect(`${console.path}?view=slow`, 303);
        } catch (error) {
          return await show(c, { problem: (error as Error).message });
        }
      });
      console.post("/complete", async (c) => {
        const current = address();
        if (current === undefined) return c.text(`${NOT_RUNNING}\n`, 503);
        using session = await RedisSession.to(current);
        await select(session, databaseOf(c));
        return c.json(await complete(session, await c.lazyReq.text()));
      });
      mountChanges(console, address, show);
    },
  };
}

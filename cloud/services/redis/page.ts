/** The console's page for the Redis server: its keys, its figures as they change, and a box for commands. */
import { Buffer } from "node:buffer";
import {
  RespErrorReply,
  RespProtocolError,
  splitArguments,
  utf8ByteString,
} from "../../../cache/redis/mod.ts";
import type { Context } from "../../../web/mod.ts";
import { type OpenRedis, RedisSession } from "./_session.ts";
import { REDIS } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { liveTemplate, mountLive } from "../../console/live_view.ts";
import { formatNumber, formatSize } from "../../console/format.ts";
import { ACTIVITY_TEMPLATE, describeActivity } from "./_activity.ts";
import { decode, formatReply, formatScalar, MAX_SHOWN_CHARACTERS } from "./_reply.ts";
import { changeValue, describeValue, formatTtl, VALUE_TEMPLATE } from "./_value.ts";
import { serveModule } from "../../console/assets.ts";

export { formatReply } from "./_reply.ts";

const TEMPLATE = `${VALUE_TEMPLATE}${ACTIVITY_TEMPLATE}
<div class="page-head">
<h1>Redis</h1>
<nav class="tabs" aria-label="Views"><a href="/redis"{{if not .isLive}} aria-current="page"{{end}}>Keys</a><a href="/redis?view=live"{{if .isLive}} aria-current="page"{{end}}>Live</a></nav>
</div>
{{if .cli}}<p class="copy"><code>{{.cli}}</code><button class="button plain" type="button" data-copy="{{.cli}}" hidden><span class="label">Copy</span><span class="sr"> {{.cli}}</span></button></p>{{end}}
{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{if .done}}<p class="banner done" role="status">{{.done}}</p>{{end}}
<dl class="panel tiles">
{{- range .tiles}}
<div class="tile"><dt>{{.label}}</dt><dd id="{{.id}}">{{.value}}</dd></div>
{{- end}}
</dl>
{{- if .isLive}}${liveTemplate("/redis")}{{else}}
{{if .databases}}<nav class="tabs" id="databases" aria-label="Databases">{{range .databases}}<a href="{{.href}}"{{if .isCurrent}} aria-current="true"{{end}}>db{{.number}} ({{.keys}})</a>{{end}}</nav>{{end}}
<div class="split">
<section class="panel" aria-labelledby="keys-title">
<div class="panel-head"><h2 id="keys-title">Keys</h2>
<form class="row redis-search" method="get" action="/redis">
<input type="hidden" name="db" value="{{.db}}">
<input class="field code" id="match" name="match" value="{{.match}}" placeholder="Pattern: user:*" aria-label="Pattern of keys" autocomplete="off" spellcheck="false">
<button class="button" type="submit">Show</button>
</form></div>
<div class="table-wrap">
{{- if .keys}}
<table>
<thead><tr><th scope="col">Key</th><th scope="col">Type</th><th scope="col" class="num wide">Size</th><th scope="col" class="num">Time left</th></tr></thead>
<tbody id="keys">
{{- range .keys}}
<tr {{if .isCurrent}}aria-current="true"{{end}}><td class="code redis-key"><a href="{{.href}}">{{.name}}</a></td><td class="muted">{{.type}}</td><td class="num muted wide">{{.size}}</td><td class="num muted">{{.ttl}}</td></tr>
{{- end}}
</tbody>
</table>
{{- else}}
<div class="empty"><strong>No keys</strong><p>{{.nothing}}</p></div>
{{- end}}
</div>
{{if .pages}}<p class="pager">{{if .first}}<a class="button" href="{{.first}}">First page</a>{{end}} {{if .next}}<a class="button" id="next" href="{{.next}}">Next page</a>{{end}}</p>{{end}}
</section>
<div class="stack redis-side">
{{- if .value}}{{template "redis value" .value}}{{end}}
<section class="panel" aria-labelledby="command-title">
<div class="panel-head"><h2 id="command-title">Command</h2></div>
<form class="form" method="post" action="/redis?db={{.db}}">
<div class="editor"><textarea class="field code" id="command" name="command" rows="1" data-enter-runs data-complete="/redis/complete?db={{.db}}" placeholder="SET greeting hello" aria-label="A command, as in redis-cli" autocomplete="off" spellcheck="false" autocapitalize="off">{{.command}}</textarea></div>
<div><button class="button primary" type="submit">Run</button></div>
</form>
{{- if .reply}}
<pre class="value redis-gap" id="reply" tabindex="0" aria-label="Reply">{{.reply}}</pre>
{{- end}}
</section>
{{- if .activity}}{{template "redis activity" .activity}}{{end}}
</div>
</div>
{{- end}}
`;

const STYLE = `
.redis-search { flex: 1; max-width: 380px; flex-wrap: nowrap; }
.redis-key { overflow-wrap: anywhere; white-space: pre-wrap; width: 60%; }
.redis-cell { overflow-wrap: anywhere; white-space: pre-wrap; vertical-align: baseline; }
.redis-gap { margin-top: 14px; }
.redis-functions { display: grid; gap: 8px; overflow-wrap: anywhere; }
.redis-actions { align-items: start; justify-content: space-between; border-top: 1px solid var(--line); padding-top: 14px; }
.redis-actions form.row { flex: 1; }
@media (max-width: 1100px) {
  .redis-side { display: contents; }
  .redis-side > :has(#key-title) { order: -1; }
}
`;

/** Keys on a page, about: a step of SCAN may give a few more. */
const PAGE_KEYS = 50;
/** Positions that one step of SCAN looks at, and the most steps for a page. */
const SCAN_COUNT = 100;
const MAX_SCAN_STEPS = 200;
const MAX_INPUT = 10_000;
const MAX_SUGGESTIONS = 50;
const MAX_NAME = 200;

/** Commands that would keep the page waiting, or end the server under it. */
const REFUSED =
  /^(shutdown|monitor|subscribe|psubscribe|ssubscribe|sync|psync|b[lrz]\w+|wait|waitaof)$/i;
/** Commands that only change or use the state of a connection, which ends with each request. */
const OF_CONNECTION: ReadonlySet<string> = new Set([
  "asking",
  "auth",
  "client caching",
  "client capa",
  "client no-evict",
  "client no-touch",
  "client reply",
  "client setinfo",
  "client setname",
  "client tracking",
  "discard",
  "exec",
  "multi",
  "readonly",
  "readwrite",
  "replconf",
  "reset",
  "script debug",
  "watch",
]);
/** Commands whose reply is a text of several lines: redis-cli shows them as they are. */
const TEXTS = /^(?:info|lolwut|client (?:list|info)|(?:memory|latency) doctor)$/i;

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

function linkTo(parameters: Record<string, string>): string {
  const given = Object.entries(parameters)
    .filter(([name, value]) => value !== "" && !(name === "db" && value === "0"));
  return `/redis?${new URLSearchParams(given)}`;
}

function databaseOf(c: Context): string {
  return c.query("db") || "0";
}

async function select(session: RedisSession, db: string): Promise<void> {
  if (db === "0") return;
  const [reply] = await session.ask([["SELECT", utf8ByteString(db)]]);
  if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
}

/** Links to the first database, the current one, and all that have keys. */
async function databasesOf(session: RedisSession, db: string): Promise<Record<string, unknown>[]> {
  const counts = new Map([["0", 0], [db, 0]]);
  for (const [name, value] of await session.info("keyspace")) {
    if (/^db\d+$/.test(name)) counts.set(name.slice(2), Number(/keys=(\d+)/.exec(value)?.[1]));
  }
  return [...counts].sort(([a], [b]) => Number(a) - Number(b)).map(([number, keys]) => ({
    number,
    keys: formatNumber(keys),
    href: linkTo({ db: number }),
    isCurrent: number === db,
  }));
}

/** A page of the keys that match a pattern, from a cursor of SCAN on. */
async function keysOf(
  session: RedisSession,
  { db, match, cursor, hex }: Record<"db" | "match" | "cursor" | "hex", string>,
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
  const list = [...names];
  const details = await session.look(
    list.flatMap((name) => [["TYPE", name], ["PTTL", name], ["MEMORY", "USAGE", name]]),
  );
  return {
    keys: list.map((name, index) => {
      const shown = decode(name);
      const own = Buffer.from(name, "latin1").toString("hex");
      const [type, ttl, size] = details.slice(index * 3);
      return {
        name: shown.length > MAX_NAME ? `${shown.slice(0, MAX_NAME)}…` : shown || "(empty)",
        href: linkTo({ db, match, cursor: cursor === "0" ? "" : cursor, hex: own }),
        isCurrent: own === hex,
        type: formatScalar(type!),
        size: size === null ? "" : formatSize(Number(size)),
        ttl: formatTtl(Number(ttl)),
      };
    }),
    first: cursor === "0" ? undefined : linkTo({ db, match }),
    next: next === "0" ? undefined : linkTo({ db, match, cursor: next }),
    pages: cursor !== "0" || next !== "0",
    nothing: next !== "0"
      ? "None on this page; there may be some on the next."
      : match === ""
      ? "Set one here, or with any Redis client."
      : "Nothing matches this pattern.",
  };
}

/** Returns why the page does not send a command, if it does not. */
function refusalOf(text: string, args: readonly string[]): string | undefined {
  // Line breaks count as spaces, so a second command would become the arguments of the first.
  const [firstLine, ...rest] = text.trim().split(/[\r\n]/);
  if (rest.length > 0 && splitArguments(utf8ByteString(firstLine!)) !== null) {
    return "Run one command at a time, on one line";
  }

  const words = args.map((word) => word.toLowerCase());
  const [name = "", subcommand] = words;
  const options = words.slice(name === "xreadgroup" ? 4 : 1, words.indexOf("streams"));
  if (REFUSED.test(name) || (name.startsWith("xread") && options.includes("block"))) {
    return "This command waits, or ends the server: use redis-cli";
  }

  const changesConnection = OF_CONNECTION.has(name) || OF_CONNECTION.has(`${name} ${subcommand}`) ||
    (name === "hello" && subcommand !== undefined);
  return changesConnection
    ? "Not sent: each command here has a connection of its own, and runs at once. Use redis-cli"
    : undefined;
}

async function run(session: RedisSession, line: string): Promise<string> {
  const args = splitArguments(utf8ByteString(line));
  if (args === null || args.length === 0) return "(error) The quotes do not balance";
  const refusal = refusalOf(line, args);
  if (refusal !== undefined) return `(error) ${refusal}`;

  try {
    const reply = await session.run(args);
    const isText = typeof reply === "string" &&
      (TEXTS.test(args[0]!) || TEXTS.test(args.slice(0, 2).join(" ")));
    return isText
      ? decode(reply).replaceAll("\r\n", "\n").slice(0, MAX_SHOWN_CHARACTERS)
      : formatReply(reply);
  } catch (error) {
    if (!(error instanceof RespProtocolError)) throw error;
    return "(error) The reply is longer than a mebibyte: use redis-cli";
  }
}

/** Suggests commands for the first word, and for a later one the keys that a short scan finds. */
async function complete(session: RedisSession, text: string): Promise<object> {
  const typed = /[\w:.-]*$/.exec(text.slice(-MAX_INPUT))![0];
  const from = text.length - typed.length;
  if (typed === "") return { from, suggestions: [] };
  const kind = text.slice(0, from).trim() === "" ? "command" : "key";
  const found = kind === "command"
    ? await session.run(["COMMAND", "LIST", "FILTERBY", "PATTERN", `${typed}*`])
    : (await session.run(["SCAN", "0", "MATCH", `${typed}*`, "COUNT", "1000"]) as unknown[])[1];
  const suggestions = (found as string[])
    .map((name) => ({ name: kind === "command" ? name.toUpperCase() : name, kind }))
    .filter(({ name }) => name !== typed && /^[\w:.-]+$/.test(name))
    .sort((a, b) => a.name < b.name ? -1 : 1);
  return { from, suggestions: suggestions.slice(0, MAX_SUGGESTIONS) };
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
        const empty = { db, tiles: [], keys: [], command: "", reply: "", ...more };
        if (current === undefined) {
          return console.render(c, { ...empty, problem: "The server does not run." }, options);
        }
        const query = new URL(c.req.url).searchParams;
        const parameter = (name: string) => (query.get(name) ?? "").slice(0, MAX_INPUT);
        const match = parameter("match");
        const cursor = /^[0-9]{1,20}$/.test(parameter("cursor")) ? parameter("cursor") : "0";
        const hex = parameter("hex");
        const cli = current.command;
        const data: Record<string, unknown> = { match, cli, done: parameter("done"), ...empty };
        try {
          using session = await RedisSession.to(current);
          data.tiles = tilesOf(current);
          data.isLive = query.get("view") === "live";
          data.databases = await databasesOf(session, db);
          await select(session, db);
          Object.assign(data, await keysOf(session, { db, match, cursor, hex }));
          data.activity = await describeActivity(session);
          if (query.has("hex")) {
            const key = Buffer.from(hex, "hex").toString("latin1");
            const back = linkTo({ db, match, cursor: cursor === "0" ? "" : cursor });
            const value = await describeValue(session, key, back);
            if (value !== undefined) data.value = { ...value, db };
            else data.problem ??= "There is no such key any more.";
          }
        } catch (error) {
          data.problem = `Cannot read the keys: ${(error as Error).message}`;
        }
        return console.render(c, data, options);
      };
      console.get("/", (c) => show(c));
      mountLive(console, () => address()?.activity);
      console.get("/stats", (c) => {
        const current = address();
        if (current === undefined) return c.text("The server does not run.\n", 503);
        return c.json(tilesOf(current));
      });
      console.post("/", async (c) => {
        const command = String((await c.req.formData()).get("command") ?? "");
        const current = address();
        if (current === undefined || command.trim() === "") return await show(c, { command });
        try {
          using session = await RedisSession.forUser(current);
          await select(session, databaseOf(c));
          const reply = await run(session, command);
          // Each request has a new session, so the page follows a SELECT.
          const [name, number] = splitArguments(utf8ByteString(command)) ?? [];
          const selected = name?.toLowerCase() === "select" ? number : undefined;
          return await show(c, { command, reply }, reply === "OK" ? selected : undefined);
        } catch (error) {
          return await show(c, { command, reply: `(error) ${(error as Error).message}` });
        }
      });
      console.post("/complete", async (c) => {
        const current = address();
        if (current === undefined) return c.text("The server does not run.\n", 503);
        using session = await RedisSession.to(current);
        await select(session, databaseOf(c));
        return c.json(await complete(session, await c.req.text()));
      });
      console.post("/key", async (c) => {
        const current = address();
        if (current === undefined) return await show(c);
        const form = await c.req.formData();
        try {
          using session = await RedisSession.to(current);
          await select(session, databaseOf(c));
          const done = await changeValue(session, form);
          // A page of its own, so that loading it again changes nothing.
          const back = new URL(String(form.get("back")), "http://console/redis");
          if (form.get("action") !== "delete") {
            back.searchParams.set("hex", String(form.get("hex")));
          }
          back.searchParams.set("done", done);
          return c.redirect(`/redis${back.search}`, 303);
        } catch (error) {
          return await show(c, { problem: (error as Error).message });
        }
      });
    },
  };
}

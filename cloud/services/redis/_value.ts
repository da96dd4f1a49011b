/** One key of Redis on the console's page: what it holds, and the changes that can be made. */
import { Buffer } from "node:buffer";
import { isJson } from "../../../_internal/is_json.ts";
import { RespErrorReply, type RespValue, utf8ByteString } from "../../../cache/redis/mod.ts";
import type { RedisSession } from "./_session.ts";
import { decode, formatReply, formatScalar } from "./_reply.ts";
import { formatSize } from "../../console/format.ts";

export const VALUE_TEMPLATE = `
{{define "redis value"}}
<section class="panel" aria-labelledby="key-title">
<div class="panel-head"><h2 class="code" id="key-title">{{.name}}</h2><span class="badge">{{.type}}</span></div>
<dl class="facts"><div><dt>Size</dt><dd>{{.size}}</dd></div>
{{- if .length}}<div><dt>Elements</dt><dd>{{.length}}</dd></div>{{end}}
<div><dt>TTL</dt><dd id="ttl">{{.ttl}}</dd></div></dl>
{{- if .isText}}
<form class="form redis-gap" method="post" action="/redis/key?db={{$.db}}">
<input type="hidden" name="hex" value="{{.hex}}"><input type="hidden" name="back" value="{{.back}}">
<label>Value<textarea class="field code" id="value" name="value" rows="{{.rows}}" spellcheck="false">
{{.text}}</textarea></label>
<p class="row"><button class="button primary" name="action" value="save" type="submit">Save</button></p>
{{- if .json}}<div class="value" data-json tabindex="0">{{.text}}</div>{{end}}
</form>
{{- else if .elements}}
<div class="table-wrap redis-gap"><table id="elements">
<thead><tr>{{range .heads}}<th scope="col">{{.}}</th>{{end}}<th scope="col"><span class="sr">Remove</span></th></tr></thead>
<tbody>
{{- range .elements}}
<tr>{{range .cells}}<td class="code redis-cell">{{.}}</td>{{end}}<td class="num"><form method="post" action="/redis/key?db={{$.db}}"><input type="hidden" name="hex" value="{{$.hex}}"><input type="hidden" name="back" value="{{$.back}}"><input type="hidden" name="element" value="{{.hex}}"><button class="button plain" name="action" value="remove" type="submit" data-confirm="Remove {{.name}} from {{$.name}}?">Remove<span class="sr"> {{.name}}</span></button></form></td></tr>
{{- end}}
</tbody></table></div>
{{- if .more}}<p class="muted small redis-gap">{{.more}}</p>{{end}}
<form class="row redis-gap" method="post" action="/redis/key?db={{$.db}}">
<input type="hidden" name="hex" value="{{.hex}}"><input type="hidden" name="back" value="{{.back}}">
{{- range .inputs}}<input class="field code" name="{{.name}}" placeholder="{{.label}}" aria-label="{{.label}}" autocomplete="off">{{end}}
<button class="button" name="action" value="add" type="submit">{{.addLabel}}</button>
</form>
{{- else}}<pre class="value redis-gap" id="value" tabindex="0" aria-label="Value">{{.text}}</pre>{{end}}
<div class="row redis-gap redis-actions">
<form class="row" method="post" action="/redis/key?db={{$.db}}">
<input type="hidden" name="hex" value="{{.hex}}"><input type="hidden" name="back" value="{{.back}}">
<input class="field" name="seconds" inputmode="numeric" placeholder="Seconds" aria-label="Seconds until it expires; empty for no limit" autocomplete="off">
<button class="button" name="action" value="expire" type="submit">Expire</button>
</form>
<form method="post" action="/redis/key?db={{$.db}}"><input type="hidden" name="hex" value="{{.hex}}"><input type="hidden" name="back" value="{{.back}}">
<button class="button danger" name="action" value="delete" type="submit" data-confirm="Delete the key {{.name}}?">Delete</button></form>
</div>
</section>
{{end}}`;

/** Elements that are shown of a value, and bytes of a string. */
const SHOWN_ELEMENTS = 100;
const SHOWN_BYTES = 65_536;
/** The memory of the largest JSON document that is shown. */
const MAX_DOCUMENT_BYTES = 1024 * 1024;
const JSON_LAYOUT = ["INDENT", "  ", "NEWLINE", "\n", "SPACE", " "];
const MAX_CELL = 2_000;
const MAX_ROWS = 16;

interface Shape {
  readonly heads: readonly string[];
  readonly addLabel: string;
  readonly inputs: readonly { name: string; label: string }[];
  /** The command that counts elements. */
  readonly count: string;
  read(key: string): string[];
  /** Elements as rows, each with what names it for a removal. */
  rows(reply: RespValue): { cells: string[]; id: string }[];
  add(key: string, first: string, second: string): string[];
  remove(key: string, id: string): string[][];
}

const LAST = String(SHOWN_ELEMENTS - 1);
const LAST_ARRAY_INDEX = String(2n ** 64n - 2n);
const COUNT = String(SHOWN_ELEMENTS);

/** What a list's element is set to before it is removed: LREM takes values, not places. */
const REMOVED = `removed by the console ${crypto.randomUUID()}`;

function pairs(reply: RespValue): [string, string][] {
  const flat = (Array.isArray(reply) ? reply : []).flat().map(String);
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i]!, flat[2 * i + 1]!]);
}

const SHAPES: Readonly<Record<string, Shape>> = {
  hash: {
    heads: ["Field", "Value"],
    addLabel: "Set",
    inputs: [{ name: "first", label: "Field" }, { name: "second", label: "Value" }],
    count: "HLEN",
    read: (key) => ["HSCAN", key, "0", "COUNT", COUNT],
    rows: (reply) => pairs((reply as RespValue[])[1]!).map((cells) => ({ cells, id: cells[0] })),
    add: (key, field, value) => ["HSET", key, field, value],
    remove: (key, field) => [["HDEL", key, field]],
  },
  set: {
    heads: ["Member"],
    addLabel: "Add",
    inputs: [{ name: "first", label: "Member" }],
    count: "SCARD",
    read: (key) => ["SSCAN", key, "0", "COUNT", COUNT],
    rows: (reply) =>
      ((reply as RespValue[])[1] as RespValue[]).map((member) => ({
        cells: [String(member)],
        id: String(member),
      })),
    add: (key, member) => ["SADD", key, member],
    remove: (key, member) => [["SREM", key, member]],
  },
  zset: {
    heads: ["Member", "Score"],
    addLabel: "Set",
    inputs: [{ name: "first", label: "Member" }, { name: "second", label: "Score" }],
    count: "ZCARD",
    read: (key) => ["ZRANGE", key, "0", LAST, "WITHSCORES"],
    rows: (reply) => pairs(reply).map((cells) => ({ cells, id: cells[0] })),
    add: (key, member, score) => ["ZADD", key, score, member],
    remove: (key, member) => [["ZREM", key, member]],
  },
  list: {
    heads: ["Place", "Value"],
    addLabel: "Append",
    inputs: [{ name: "first", label: "Value" }],
    count: "LLEN",
    read: (key) => ["LRANGE", key, "0", LAST],
    rows: (reply) =>
      (reply as RespValue[]).map((value, index) => ({
        cells: [String(index), String(value)],
        id: String(index),
      })),
    add: (key, value) => ["RPUSH", key, value],
    remove: (key, index) => [["LSET", key, index, REMOVED], ["LREM", key, "1", REMOVED]],
  },
  array: {
    heads: ["Index", "Value"],
    addLabel: "Set",
    inputs: [{ name: "first", label: "Index" }, { name: "second", label: "Value" }],
    count: "ARCOUNT",
    read: (key) => ["ARSCAN", key, "0", LAST_ARRAY_INDEX, "LIMIT", COUNT],
    rows: (reply) => pairs(reply).map((cells) => ({ cells, id: cells[0] })),
    add: (key, index, value) => ["ARSET", key, index, value],
    remove: (key, index) => [["ARDEL", key, index]],
  },
  stream: {
    heads: ["Id", "Fields"],
    addLabel: "Append",
    inputs: [{ name: "first", label: "Field" }, { name: "second", label: "Value" }],
    count: "XLEN",
    read: (key) => ["XREVRANGE", key, "+", "-", "COUNT", COUNT],
    rows: (reply) =>
      (reply as [string, string[]][]).map(([id, fields]) => ({
        cells: [id, pairs(fields).map(([name, value]) => `${name}: ${value}`).join("\n")],
        id,
      })),
    add: (key, field, value) => ["XADD", key, "*", field, value],
    remove: (key, id) => [["XDEL", key, id]],
  },
};

function toHex(text: string): string {
  return Buffer.from(text, "latin1").toString("hex");
}

function fromHex(text: string): string {
  return Buffer.from(text, "hex").toString("latin1");
}

export function formatTtl(ms: number): string {
  if (ms < 0) return "no limit";
  if (ms < 1_000) return `${ms} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Math.round(seconds / 3_600)} h`
    : `${Math.round(seconds / 86_400)} d`;
}

/** Whether bytes are text that a form gives back as it was. */
function isText(value: string): boolean {
  const decoded = decode(value);
  return utf8ByteString(decoded) === value && !/[^\P{Cc}\t\n]/u.test(decoded);
}

/** Returns a key's data for the template; undefined if the key does not exist. */
export async function describeValue(
  session: RedisSession,
  key: string,
  back: string,
): Promise<Record<string, unknown> | undefined> {
  const [type, ttl, size] = await session.look([
    ["TYPE", key],
    ["PTTL", key],
    ["MEMORY", "USAGE", key],
  ]);
  const kind = formatScalar(type!);
  if (kind === "none") return undefined;
  const about = {
    name: decode(key) || "(empty)",
    hex: toHex(key),
    back,
    type: kind,
    ttl: formatTtl(Number(ttl)),
    size: formatSize(Number(size)),
  };
  if (kind === "string") {
    const [value, length] = await session.look([
      ["GETRANGE", key, "0", String(SHOWN_BYTES - 1)],
      ["STRLEN", key],
    ]);
    const bytes = String(value);
    const isWhole = Number(length) <= SHOWN_BYTES;
    const text = decode(bytes);
    return {
      ...about,
      isText: isWhole && isText(bytes),
      text: isWhole && isText(bytes) ? text : `${formatReply(value!)}${isWhole ? "" : " …"}`,
      json: isWhole && isText(bytes) && /^\s*[[{]/.test(text) && isJson(text),
      rows: Math.min(MAX_ROWS, Math.max(3, text.split("\n").length, Math.ceil(text.length / 60))),
    };
  }
  if (kind === "ReJSON-RL") {
    if (Number(size) > MAX_DOCUMENT_BYTES) return { ...about, text: "It is too large to show." };
    const [text] = await session.look([["JSON.GET", key, ...JSON_LAYOUT]]);
    return { ...about, text: typeof text === "string" ? decode(text) : formatReply(text!) };
  }
  const shape = SHAPES[kind];
  if (shape === undefined) return { ...about, text: "This type is not shown here." };
  const [reply, length] = await session.look([shape.read(key), [shape.count, key]]);
  const rows = shape.rows(reply!).slice(0, SHOWN_ELEMENTS);
  return {
    ...about,
    length: Number(length).toLocaleString("en-US"),
    heads: shape.heads,
    inputs: shape.inputs,
    addLabel: shape.addLabel,
    more: Number(length) > rows.length ? `${rows.length} of ${length} elements.` : "",
    elements: rows.map(({ cells, id }) => ({
      hex: toHex(id),
      name: decode(id).slice(0, 100),
      cells: cells.map((cell) => {
        const text = decode(cell);
        return text.length > MAX_CELL ? `${text.slice(0, MAX_CELL)}…` : text;
      }),
    })),
  };
}

/** The commands for a change that a form asks for. */
async function commandsFor(session: RedisSession, form: FormData): Promise<string[][]> {
  const field = (name: string): string => String(form.get(name) ?? "");
  /** Forms send line breaks as CR LF. */
  const bytes = (name: string): string => utf8ByteString(field(name).replaceAll("\r\n", "\n"));
  const key = fromHex(field("hex"));
  const action = field("action");
  if (action === "delete") return [["DEL", key]];
  if (action === "save") return [["SET", key, bytes("value"), "KEEPTTL"]];
  if (action === "expire") {
    const seconds = field("seconds").trim();
    return [seconds === "" ? ["PERSIST", key] : ["EXPIRE", key, seconds]];
  }
  const [type] = await session.ask([["TYPE", key]]);
  const shape = SHAPES[formatScalar(type!)];
  if (shape === undefined) throw new Error("The key is gone, or of another type now.");
  if (action === "add") return [shape.add(key, bytes("first"), bytes("second"))];
  if (action === "remove") return shape.remove(key, fromHex(field("element")));
  throw new Error("There is no such action.");
}

const DONE: Readonly<Record<string, string>> = {
  delete: "The key is deleted.",
  save: "Saved.",
  expire: "The time left is set.",
  add: "Saved.",
  remove: "Removed.",
};

/** Makes a change; what came of it in a few words. */
export async function changeValue(session: RedisSession, form: FormData): Promise<string> {
  const commands = await commandsFor(session, form);
  const wrapped = commands.length === 1 ? commands : [["MULTI"], ...commands, ["EXEC"]];
  for (const command of wrapped) {
    const reply = await session.run(command);
    if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
  }
  return DONE[String(form.get("action"))] ?? "Done.";
}

/** One key of Redis on the console's page: what it holds, and the changes that can be made. */
import { Buffer } from "node:buffer";
import { isJson } from "../../../_internal/is_json.ts";
import { RespErrorReply, type RespValue } from "../../../servers/redis/mod.ts";
import { utf8ByteString } from "../../../servers/redis/internal.ts";
import type { RedisSession } from "./_session.ts";
import { decode, formatReply, formatScalar } from "./_reply.ts";
import { type PageRequest, type Row, SHAPES } from "./_shapes.ts";
import { describeGroups, GROUPS_TEMPLATE } from "./_stream_groups.ts";
import { formatNumber, formatSize } from "../../console/format.ts";
import { textOf } from "../../console/grid.ts";
import { checkSeen, markOf } from "../../console/marks.ts";

const KEY_FIELDS =
  `<input type="hidden" name="hex" value="{{$.hex}}"><input type="hidden" name="back" value="{{$.back}}"><input type="hidden" name="type" value="{{$.type}}">`;
/** For the forms that replace or delete the whole value. */
const SEEN_VALUE = `{{with $.seen}}<input type="hidden" name="seen" value="{{.}}">{{end}}`;

export const VALUE_TEMPLATE = `
{{define "redis value"}}
<section class="panel" aria-labelledby="key-title" data-address="{{.address}}">
<div class="panel-head"><h2 class="code" id="key-title">{{.name}}</h2><span class="badge">{{.type}}</span></div>
<dl class="facts"><div><dt>Size</dt><dd>{{.size}}</dd></div>
{{- if .length}}<div><dt>Elements</dt><dd>{{.length}}</dd></div>{{end}}
<div><dt>TTL</dt><dd id="ttl">{{.ttl}}</dd></div></dl>
{{- if .isText}}
<form class="form redis-gap" method="post" action="/redis/key?db={{$.db}}">
${KEY_FIELDS}${SEEN_VALUE}
<label>Value<textarea class="field code" id="value" name="value" rows="{{.rows}}" spellcheck="false">
{{or .typedValue .text}}</textarea></label>
<p class="row"><button class="button primary" name="action" value="{{if eq .type "JSON"}}save-json{{else}}save{{end}}" type="submit">Save</button></p>
{{- if .json}}<div class="value" data-json tabindex="0">{{.text}}</div>{{end}}
</form>
{{- else if .heads}}${GROUPS_TEMPLATE}
{{- if .searched}}<form class="row redis-gap" id="find" method="get" action="/redis">{{range .kept}}<input type="hidden" name="{{index . 0}}" value="{{index . 1}}">{{end}}
<input class="field code" type="search" name="find" value="{{.find}}" placeholder="Text or pattern" aria-label="Text or pattern to find in the {{.searched}}" autocomplete="off" spellcheck="false"><button class="button" type="submit">Find {{.searched}}</button></form>{{end}}
{{- if .extent}}<p class="row redis-gap" id="element-pages">{{if .first}}<a class="button" href="{{.first}}">First page</a>{{end}}{{if .next}}<a class="button" id="next-elements" href="{{.next}}">Next page</a>{{end}}<span class="muted small">{{.extent}}</span></p>{{end}}
<div class="table-wrap redis-gap"><table id="elements">
<thead><tr>{{range .heads}}<th scope="col">{{.}}</th>{{end}}<th scope="col"><span class="sr">Remove</span></th></tr></thead>
<tbody>
{{- range .elements}}
<tr>{{range .cells}}<td class="code redis-cell">{{.}}</td>{{end}}<td class="num"><form method="post" action="/redis/key?db={{$.db}}">${KEY_FIELDS}<input type="hidden" name="element" value="{{.hex}}">{{with .seen}}<input type="hidden" name="seen" value="{{.}}">{{end}}<button class="button plain" name="action" value="remove" type="submit" data-confirm="Remove {{.name}} from {{$.name}}?">Remove<span class="sr"> {{.name}}</span></button></form></td></tr>
{{- end}}
</tbody></table></div>
<form class="row redis-gap" method="post" action="/redis/key?db={{$.db}}">
${KEY_FIELDS}<input type="hidden" name="shown" value="{{.shown}}">
{{- range .inputs}}<input class="field code" name="{{.name}}" value="{{if eq .name "first"}}{{$.typedFirst}}{{else}}{{$.typedSecond}}{{end}}" placeholder="{{.label}}" aria-label="{{.label}}" autocomplete="off">{{end}}
<button class="button" name="action" value="add" type="submit">{{.addLabel}}</button>
</form>
{{- if eq .type "list"}}<form class="row redis-gap" method="post" action="/redis/key?db={{$.db}}">
${KEY_FIELDS}<input type="hidden" name="shown" value="{{.shown}}">
<input class="field code" name="place" value="{{.typedPlace}}" inputmode="numeric" placeholder="Place" aria-label="Place" required autocomplete="off"><input class="field code" name="replacement" value="{{.typedReplacement}}" placeholder="New value" aria-label="New value" autocomplete="off">
<button class="button" name="action" value="replace" type="submit">Replace</button>
</form>{{end}}
{{- else}}<pre class="value redis-gap" id="value" tabindex="0" aria-label="Value">{{.text}}</pre>{{end}}
<form class="row redis-gap redis-rename" method="post" action="/redis/key?db={{$.db}}">
${KEY_FIELDS}
<input class="field code" name="name" value="{{or .typedName .editableName}}" placeholder="New name" aria-label="New name" required autocomplete="off" autocapitalize="off" spellcheck="false">
<button class="button" name="action" value="rename" type="submit">Rename</button>
</form>
<div class="row redis-actions">
<form class="row" method="post" action="/redis/key?db={{$.db}}">
${KEY_FIELDS}
<input class="field" name="seconds" inputmode="numeric" placeholder="Seconds" aria-label="Seconds until it expires" autocomplete="off">
<button class="button" name="action" value="expire" type="submit">Expire</button>
{{- if .expires}}<button class="button" name="action" value="persist" type="submit">Remove TTL</button>{{end}}
</form>
<form method="post" action="/redis/key?db={{$.db}}">${KEY_FIELDS}${SEEN_VALUE}
<button class="button danger" name="action" value="delete" type="submit" data-confirm="Delete the key {{.name}}?">Delete</button></form>
</div>
</section>
{{end}}`;

/** The bytes that are shown of a string. */
const SHOWN_BYTES = 65_536;
/** The largest JSON document that is shown, both in memory and as text. */
const MAX_DOCUMENT_BYTES = 1024 * 1024;
/** A form takes up to six bytes for each of a document's. */
export const MAX_FORM_BYTES = 8 * MAX_DOCUMENT_BYTES;
const JSON_LAYOUT = ["INDENT", "  ", "NEWLINE", "\n", "SPACE", " "];
const MAX_CELL = 2_000;
const MAX_ATTEMPTS = 20;
const MAX_NAME = 100;
const MAX_ROWS = 16;

export function toHex(text: string): string {
  return Buffer.from(text, "latin1").toString("hex");
}

function fromHex(text: string): string {
  return Buffer.from(text, "hex").toString("latin1");
}

/** Returns the label for a reply of `TYPE`. */
export function formatType(reply: RespValue): string {
  const type = formatScalar(reply);
  return type === "ReJSON-RL" ? "JSON" : type;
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

function rowsFor(text: string): number {
  return Math.min(MAX_ROWS, Math.max(3, text.split("\n").length, Math.ceil(text.length / 60)));
}

/** Returns the mark of an element's second cell. Commands differ in the digits that they give of a score. */
function markOfCell(type: string, cell: RespValue | undefined): string {
  const isScore = type === "zset" && typeof cell === "string";
  return markOf(isScore ? Number(cell.replace("inf", "Infinity")) : cell);
}

/** Returns the marks of each element's ID and second cell, as `id:cell id:cell`. */
function marksOfRows(type: string, rows: readonly Row[]): string {
  return rows.map(({ id, cells }) => `${markOf(id)}:${markOfCell(type, cells[1])}`).join(" ");
}

/** The server lays the document out and parses it again, so no number passes through JavaScript. */
async function describeDocument(
  session: RedisSession,
  key: string,
  sizeBytes: number,
): Promise<object> {
  const tooLarge = { text: "It is too large to show. Use JSON.GET and JSON.SET with a path." };
  if (sizeBytes > MAX_DOCUMENT_BYTES) return tooLarge;
  const [reply] = await session.look([["JSON.GET", key, ...JSON_LAYOUT]]);
  if (typeof reply !== "string") return { text: formatReply(reply!) };
  if (reply.length > MAX_DOCUMENT_BYTES) return tooLarge;

  const text = Buffer.from(reply, "latin1").toString();
  return { isText: true, text, rows: rowsFor(text), seen: markOf(reply) };
}

/**
 * Returns a key's data for the template; undefined if the key does not exist.
 *
 * @param linkTo Makes the address of the page with some more parameters.
 */
export async function describeValue(
  session: RedisSession,
  request: PageRequest,
  linkTo: (parameters: Record<string, string>) => string,
): Promise<Record<string, unknown> | undefined> {
  const { key, at, find } = request;
  const [type, ttl, size] = await session.look([
    ["TYPE", key],
    ["PTTL", key],
    ["MEMORY", "USAGE", key],
  ]);
  const kind = formatType(type!);
  if (kind === "none") return undefined;
  const about = {
    // A value of which the page shows nothing is known by its size.
    seen: markOf(size),
    name: decode(key) || "(empty)",
    editableName: isText(key) && !key.includes("\n") ? decode(key) : "",
    hex: toHex(key),
    address: linkTo({ hex: toHex(key) }),
    back: linkTo({ at, find }),
    type: kind,
    ttl: formatTtl(Number(ttl)),
    expires: Number(ttl) >= 0,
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
      rows: rowsFor(text),
      seen: markOf(`${length} ${bytes}`),
    };
  }
  if (kind === "JSON") return { ...about, ...await describeDocument(session, key, Number(size)) };
  const shape = SHAPES[kind];
  if (shape === undefined) return { ...about, text: "This type is not shown here." };

  const length = formatNumber(Number(await session.look([[shape.count, key]])));
  const { rows, next } = await shape.read(session, { key, at, find: utf8ByteString(find) });
  const { hex } = about;
  const shown = marksOfRows(kind, rows);
  const isPart = at !== "" || find !== "" || next !== undefined;
  return {
    ...about,
    length,
    shown,
    // Of the elements on other pages, only their number counts, so that a large key costs no more.
    seen: markOf(`${length} ${shown}`),
    searched: shape.searched,
    find,
    kept: [...new URL(linkTo({ hex }), "http://console").searchParams],
    first: at !== "" && linkTo({ hex, find }),
    next: next !== undefined && linkTo({ hex, find, at: next }),
    extent: isPart && `${formatNumber(rows.length)} of ${length} elements.`,
    groups: kind === "stream" && await describeGroups(session, key),
    heads: shape.heads,
    inputs: shape.inputs,
    addLabel: shape.addLabel,
    elements: rows.map(({ cells, id }) => ({
      hex: toHex(id),
      name: decode(kind === "list" ? cells[1]! : id).slice(0, MAX_NAME),
      seen: shape.get && markOfCell(kind, cells[1]),
      cells: cells.map((cell) => {
        const text = decode(cell);
        return text.length > MAX_CELL ? `${text.slice(0, MAX_CELL)}…` : text;
      }),
    })),
  };
}

/** Returns a field as a byte string. Forms send line breaks as CR LF. */
export function bytesOf(form: FormData, name: string): string {
  return utf8ByteString(String(form.get(name) ?? "").replaceAll("\r\n", "\n"));
}

/** Returns the TTL in a form, which is empty for none. Redis would delete a key for 0 or less. */
export function secondsOf(form: FormData): string {
  const seconds = bytesOf(form, "seconds").trim();
  if (/^(?:[1-9]\d{0,11})?$/.test(seconds)) return seconds;
  throw new Error("The TTL must be a positive whole number of seconds, with at most 12 digits.");
}

/** Returns the reply to the last command. Throws the first error, also one inside a transaction. */
export async function runAll(session: RedisSession, commands: string[][]): Promise<RespValue> {
  let reply: RespValue = null;
  for (const command of commands) {
    reply = await session.run(command);
    const failure = (Array.isArray(reply) ? reply : [reply])
      .find((part) => part instanceof RespErrorReply);
    if (failure !== undefined) throw new Error(decode(failure.message));
  }
  return reply;
}

/** Refuses to replace or delete a value unless its page would be the same now. */
async function checkValue(session: RedisSession, key: string, form: FormData): Promise<void> {
  const back = new URL(String(form.get("back")), "http://console").searchParams;
  const request = { key, at: back.get("at") ?? "", find: back.get("find") ?? "" };
  const value = await describeValue(session, request, () => "");

  // The form comes back with the user's text, so only the message can show the other.
  const subject = value?.["isText"]
    ? `The value, now "${textOf(value["text"], MAX_NAME)}",`
    : "The key";
  checkSeen(form.get("seen"), String(value?.["seen"]), subject);
}

/** Refuses to remove or replace an element unless the form's page has shown it as it is. */
async function checkElement(
  session: RedisSession,
  key: string,
  type: string,
  form: FormData,
): Promise<void> {
  const shape = SHAPES[type];
  const isRemoval = form.get("action") === "remove";
  const isByPlace = form.get("action") === "replace";
  const isReplacing = (isByPlace || shape?.isReplacing) && form.has("shown");
  if (shape?.get === undefined || !(isRemoval || isReplacing)) return;

  const id = isRemoval
    ? fromHex(String(form.get("element")))
    : bytesOf(form, isByPlace ? "place" : "first");
  const [cell] = await session.look([shape.get(key, id)]);
  if (cell instanceof RespErrorReply) throw new Error(decode(cell.message));
  if (isByPlace && cell === null) throw new Error(`The list has no place ${id}. Nothing was done.`);
  if (isRemoval) return checkSeen(form.get("seen"), markOfCell(type, cell), "The element");

  const shown = String(form.get("shown")).split(" ").map((marks) => marks.split(":"));
  const seen = shown.find(([idMark]) => idMark === markOf(id))?.[1];
  if (seen === undefined && cell !== null) {
    throw new Error(
      `${textOf(decode(id), MAX_NAME)} exists, and the page did not show it. Nothing was done. ` +
        "Set it on a page that shows it.",
    );
  }
  checkSeen(seen, markOfCell(type, cell), "The element");
}

/** Refuses a change unless the key is as the form's page has shown it. Returns its type. */
async function checkKey(session: RedisSession, key: string, form: FormData): Promise<string> {
  const [reply] = await session.look([["TYPE", key]]);
  const type = formatType(reply!);
  if (type === "none") throw new Error("The key has expired or been deleted. Nothing was done.");
  if (type !== (form.get("type") ?? type)) {
    throw new Error(`The key has been replaced by one of the type ${type}. Nothing was done.`);
  }

  const action = form.get("action");
  const isOfElement = action === "add" || action === "remove" || action === "replace";
  if (isOfElement) await checkElement(session, key, type, form);
  else if (form.has("seen")) await checkValue(session, key, form);
  return type;
}

/** The commands for a change that a form asks for. */
function commandsFor(key: string, type: string, form: FormData): string[][] {
  const bytes = (name: string): string => bytesOf(form, name);
  const action = form.get("action");
  if (action === "delete") return [["DEL", key]];
  if (action === "save") return [["SET", key, bytes("value"), "KEEPTTL"]];
  if (action === "save-json") return [["JSON.SET", key, "$", bytes("value")]];
  if (action === "rename") {
    if (bytes("name") === "") throw new Error("A key needs a name.");
    return [["RENAMENX", key, bytes("name")]];
  }
  if (action === "expire") {
    const seconds = secondsOf(form);
    if (seconds === "") throw new Error("Enter the seconds until the key expires.");
    return [["EXPIRE", key, seconds]];
  }
  if (action === "persist") return [["PERSIST", key]];
  if (action === "replace") return [["LSET", key, bytes("place"), bytes("replacement")]];

  const shape = SHAPES[type];
  if (shape && action === "add") {
    if (bytes("first") === "" && bytes("second") === "") {
      throw new Error("Nothing was added: the form is empty. The command box can add empty texts.");
    }
    return [shape.add(key, bytes("first"), bytes("second"))];
  }
  if (shape && action === "remove") {
    return [...shape.remove(key, fromHex(bytes("element"))), ["EXISTS", key]];
  }
  throw new Error("There is no such action.");
}

const DONE: Readonly<Record<string, string>> = {
  save: "Saved.",
  "save-json": "Saved.",
  persist: "The key no longer expires.",
  replace: "Saved.",
  add: "Saved.",
  remove: "Removed.",
};

/** Runs a change as a transaction, again if a client writes the key between the check and the change. */
async function transact(session: RedisSession, key: string, form: FormData): Promise<RespValue[]> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    await session.ask([["WATCH", key]]);
    const commands = commandsFor(key, await checkKey(session, key, form), form);
    const replies = await runAll(session, [["MULTI"], ...commands, ["EXEC"]]);
    if (replies !== null) return replies as RespValue[];
  }
  throw new Error("Nothing was done, since the key changes all the time. Use the command box.");
}

/** Makes a change. Returns a few words on it, and the key's name in hexadecimal unless it is gone. */
export async function changeValue(
  session: RedisSession,
  form: FormData,
): Promise<{ done: string; hex?: string }> {
  const hex = String(form.get("hex"));
  const action = String(form.get("action"));
  const reply = (await transact(session, fromHex(hex), form)).at(-1);
  if (action === "delete") return { done: "The key is deleted." };
  if (action === "expire") return { done: `The key expires in ${secondsOf(form)} s.`, hex };
  if (action === "remove" && reply === 0) {
    return { done: "Removed. It was the last element, so the key is gone." };
  }
  if (action === "rename") {
    const name = bytesOf(form, "name");
    if (reply === 0) {
      throw new Error(`The key ${decode(name)} already exists. Choose another name.`);
    }
    return { done: "Renamed.", hex: toHex(name) };
  }
  return { done: DONE[action] ?? "Done.", hex };
}

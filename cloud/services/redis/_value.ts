/** One key of Redis on the console's page: what it holds, and the changes that can be made. */
import { Buffer } from "node:buffer";
import { isJson } from "../../../_internal/is_json.ts";
import { RespErrorReply, utf8ByteString } from "../../../cache/redis/mod.ts";
import type { RedisSession } from "./_session.ts";
import { decode, formatReply, formatScalar } from "./_reply.ts";
import { type PageRequest, SHAPES } from "./_shapes.ts";
import { describeGroups, GROUPS_TEMPLATE } from "./_stream_groups.ts";
import { formatNumber, formatSize } from "../../console/format.ts";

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
{{- else if .heads}}${GROUPS_TEMPLATE}
{{- if .searched}}<form class="row redis-gap" id="find" method="get" action="/redis">{{range .kept}}<input type="hidden" name="{{index . 0}}" value="{{index . 1}}">{{end}}
<input class="field code" type="search" name="find" value="{{.find}}" placeholder="Text or pattern" aria-label="Text or pattern to find in the {{.searched}}" autocomplete="off" spellcheck="false"><button class="button" type="submit">Find {{.searched}}</button></form>{{end}}
{{- if .extent}}<p class="row redis-gap" id="element-pages">{{if .first}}<a class="button" href="{{.first}}">First page</a>{{end}}{{if .next}}<a class="button" id="next-elements" href="{{.next}}">Next page</a>{{end}}<span class="muted small">{{.extent}}</span></p>{{end}}
<div class="table-wrap redis-gap"><table id="elements">
<thead><tr>{{range .heads}}<th scope="col">{{.}}</th>{{end}}<th scope="col"><span class="sr">Remove</span></th></tr></thead>
<tbody>
{{- range .elements}}
<tr>{{range .cells}}<td class="code redis-cell">{{.}}</td>{{end}}<td class="num"><form method="post" action="/redis/key?db={{$.db}}"><input type="hidden" name="hex" value="{{$.hex}}"><input type="hidden" name="back" value="{{$.back}}"><input type="hidden" name="element" value="{{.hex}}"><button class="button plain" name="action" value="remove" type="submit" data-confirm="Remove {{.name}} from {{$.name}}?">Remove<span class="sr"> {{.name}}</span></button></form></td></tr>
{{- end}}
</tbody></table></div>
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

/** The bytes that are shown of a string. */
const SHOWN_BYTES = 65_536;
/** The memory of the largest JSON document that is shown. */
const MAX_DOCUMENT_BYTES = 1024 * 1024;
const JSON_LAYOUT = ["INDENT", "  ", "NEWLINE", "\n", "SPACE", " "];
const MAX_CELL = 2_000;
const MAX_ROWS = 16;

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
  const kind = formatScalar(type!);
  if (kind === "none") return undefined;
  const about = {
    name: decode(key) || "(empty)",
    hex: toHex(key),
    back: linkTo({ at, find }),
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

  const length = formatNumber(Number(await session.look([[shape.count, key]])));
  const { rows, next } = await shape.read(session, { key, at, find: utf8ByteString(find) });
  const { hex } = about;
  const isPart = at !== "" || find !== "" || next !== undefined;
  return {
    ...about,
    length,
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

/** The console's page for the key-value store: its keys, its levels as they change, and a read box. */
import { sleep } from "../../../_internal/time.ts";
import { codecs, type Database, EncodingError, KvError } from "../../../kv/mod.ts";
import { escapeBytes } from "../../../_internal/bytes/escape_bytes.ts";
import { unescapeBytes } from "../../../kv/internal.ts";
import { type Context, HttpError } from "../../../web/mod.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { formatNumber, formatSize } from "../../console/format.ts";
import { checkSeen, markOf } from "../../console/marks.ts";
import { copyTemplate } from "../../console/workspace.ts";
import { listNamespaces, nameOf, rootOf } from "./_names.ts";
import { KV } from "./definition.ts";
import { serveModule } from "../../console/assets.ts";

const TEMPLATE = `
<div class="page-head">
<h1>Key-value</h1>
${copyTemplate(".path")}
</div>
{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{if .done}}<p class="banner done" role="status">{{.done}}</p>{{end}}
{{if .tiles}}
<dl class="panel tiles">
{{- range .tiles}}
<div class="tile"><dt>{{.label}}</dt><dd id="{{.id}}">{{.value}}</dd></div>
{{- end}}
</dl>
<div class="split">
<section class="panel" aria-labelledby="keys-title">
<div class="panel-head"><h2 id="keys-title">Keys</h2>
<form class="row kv-search" method="get" action="/kv">
<input class="field code" id="prefix" name="prefix" value="{{.prefix}}" placeholder="Prefix, \\x00 for a byte" aria-label="Keys that begin with" autocomplete="off" spellcheck="false">
<button class="button" type="submit">Show</button>
</form></div>
{{- if .namespaces}}
<nav class="tabs kv-gap" aria-label="Namespaces">
{{- range .namespaces}}<a href="{{.href}}"{{if .isCurrent}} aria-current="true"{{end}}>{{.name}}</a>{{end -}}
</nav>
{{- end}}
<div class="table-wrap">
{{- if .entries}}
<table>
<thead><tr><th scope="col">Key</th><th scope="col" class="wide">Value</th><th scope="col" class="num">Size</th></tr></thead>
<tbody>
{{- range .entries}}
<tr {{if .isCurrent}}aria-current="true"{{end}}><td class="code kv-key">{{if .namespace}}<span class="muted">{{.namespace}}</span> {{end}}<a href="{{.href}}" title="{{.raw}}">{{.key}}</a></td><td class="kv-preview wide">{{.value}}</td><td class="num muted">{{.size}}</td></tr>
{{- end}}
</tbody>
</table>
{{- else}}
<div class="empty"><strong>No keys</strong><p>Nothing begins with this.</p></div>
{{- end}}
</div>
{{if .pages}}<p class="pager">{{if .first}}<a class="button" href="{{.first}}">First page</a>{{end}} {{if .next}}<a class="button" id="next" href="{{.next}}">Next page</a>{{end}}</p>{{end}}
</section>
<div class="stack kv-side">
<section class="panel" aria-labelledby="entry-title">
<div class="panel-head"><h2 id="entry-title">{{if .isChosen}}Entry{{else}}Open or add an entry{{end}}</h2>{{if .answerSize}}<span class="muted small" id="answer-size">{{.answerSize}}</span>{{end}}</div>
<form class="row" method="get" action="/kv">
<input type="hidden" name="prefix" value="{{.prefix}}">
<input class="field code" id="key" name="key" value="{{.key}}" placeholder="Key, \\x00 for a byte" aria-label="Key" autocomplete="off" spellcheck="false">
<button class="button" type="submit">Open</button>
</form>
{{- if .isChosen}}
<form class="form kv-gap-top" method="post" action="/kv">
<input type="hidden" name="hex" value="{{.hex}}"><input type="hidden" name="seen" value="{{.seen}}"><input type="hidden" name="back" value="{{.back}}">
{{- if .isText}}
<label>{{if .isNew}}There is no such key. Write a value to add it:{{else}}Value{{end}}<textarea class="field code" id="answer" name="value" rows="{{.rows}}" spellcheck="false">
{{.answer}}</textarea></label>
{{- else}}<pre class="value" id="answer" tabindex="0" aria-label="Value">{{.answer}}</pre>{{end}}
<div class="row kv-actions">
{{- if .isText}}<button class="button primary" name="action" value="put" type="submit">{{if .isNew}}Add{{else}}Save{{end}}</button>{{end}}
{{- if .isNew}}{{else}}<button class="button danger" name="action" value="delete" type="submit" data-confirm="Delete the entry {{.key}}?">Delete</button>{{end}}
</div>
</form>
{{- end}}
</section>
<section class="panel" aria-labelledby="levels-title">
<div class="panel-head"><h2 id="levels-title">Levels</h2><span class="badge" id="compaction" data-tone="{{.tone}}">{{.compaction}}</span></div>
<div class="table-wrap">
<table>
<thead><tr><th scope="col">Level</th><th scope="col" class="num">Tables</th><th scope="col" class="num">Size</th><th scope="col">Full</th></tr></thead>
<tbody id="levels">
{{- range .levels}}
<tr><td>{{.name}}</td><td class="num">{{.tables}}</td><td class="num">{{.size}}</td><td><progress max="1" value="{{.full}}" aria-label="{{.name}} full">{{.full}}</progress></td></tr>
{{- end}}
</tbody>
</table>
</div>
<dl class="kv-figures small">
{{- range .figures}}
<div><dt class="muted">{{.label}}</dt><dd id="{{.id}}">{{.value}}</dd></div>
{{- end}}
</dl>
<form class="kv-gap-top" method="post" action="/kv">
<button class="button" name="action" value="compact" type="submit">Compact now</button>
</form>
<details class="kv-gap-top"><summary>See levels at work with sample entries</summary>
<p class="muted small">This writes 20,000 entries into the namespace “sample” of this store, where they stay until they are removed.</p>
<form class="row kv-gap-top" method="post" action="/kv">
<button class="button" name="action" value="fill" type="submit">Add 20,000 entries</button>
<button class="button" name="action" value="clear" type="submit" data-confirm="Remove all entries of the namespace sample?">Remove them</button>
</form></details>
</section>
</div>
</div>
{{end}}
`;

const STYLE = `
.kv-search { flex: 1; max-width: 380px; flex-wrap: nowrap; }
.kv-key { width: 45%; overflow-wrap: anywhere; white-space: pre-wrap; }
.kv-preview { width: 55%; max-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; font: 12.5px/1.5 var(--mono); color: var(--muted); }
.kv-gap { margin: 0 -10px 8px; }
.kv-gap-top { margin-top: 14px; }
.kv-actions { align-items: start; justify-content: space-between; }
.kv-actions summary { list-style: none; margin: 0; }
.kv-actions details { display: grid; justify-items: end; gap: 8px; margin-left: auto; }
.kv-figures { display: grid; gap: 6px; margin-top: 30px; }
.kv-figures div { display: flex; justify-content: space-between; gap: 12px; }
.kv-figures dd { font-variant-numeric: tabular-nums; }
#levels progress { width: 100%; min-width: 60px; height: 8px; accent-color: var(--series-1); }
@media (max-width: 1100px) {
  .kv-side { display: contents; }
  .kv-side > :has(#answer) { order: -1; }
}
`;

/** Keys on a page. */
const PAGE_KEYS = 50;
/** Bytes of values that are read to show the beginnings of them; the rest of a page goes without. */
const PREVIEW_BUDGET_BYTES = 4 * 2 ** 20;
const PREVIEW_BYTES = 96;
const MAX_SHOWN_BYTES = 65_536;
const MAX_INPUT = 10_000;
const FILL_ENTRIES = 20_000;
const FILL_BATCH = 500;
/** The store is not filled beyond this. */
const MAX_FILL_BYTES = 512 * 2 ** 20;

/** A store that is open. */
interface OpenStore {
  readonly db: Database;
  readonly path: string;
}

/** The figures of the page that change: what is polled. */
function figuresOf(db: Database, ownReads: number): Record<string, unknown> {
  const stats = db.stats();
  const { compaction, counters, memtable, blockCache } = stats;
  const onDisk = stats.levels.reduce((sum, { sizeBytes }) => sum + sizeBytes, stats.logBytes);
  return {
    tiles: [
      { id: "kv-disk", label: "On disk", value: formatSize(onDisk) },
      { id: "kv-memtable", label: "In the memtable", value: formatNumber(memtable.entries) },
      { id: "kv-gets", label: "Reads", value: formatNumber(counters.gets - ownReads) },
      { id: "kv-writes", label: "Writes", value: formatNumber(counters.operations) },
      { id: "kv-sequence", label: "Sequence number", value: formatNumber(stats.sequence) },
    ],
    levels: stats.levels.map(({ level, tables, sizeBytes, score }) => ({
      name: `L${level}`,
      tables: `${tables}`,
      size: formatSize(sizeBytes),
      full: Math.min(1, Math.round(score * 100) / 100),
    })),
    compaction: compaction.running ? "Compacting" : "At rest",
    tone: compaction.running ? "warn" : "off",
    figures: [
      { id: "kv-jobs", label: "Compactions", value: formatNumber(compaction.jobs) },
      { id: "kv-moves", label: "Tables moved down", value: formatNumber(compaction.moves) },
      { id: "kv-read", label: "Read by them", value: formatSize(compaction.readBytes) },
      { id: "kv-written", label: "Written by them", value: formatSize(compaction.writtenBytes) },
      { id: "kv-flushes", label: "Memtables written out", value: formatNumber(counters.flushes) },
      {
        id: "kv-cache",
        label: "Blocks in memory",
        value: `${formatSize(blockCache.sizeBytes)} of ${formatSize(blockCache.limitBytes)}`,
      },
    ],
  };
}

/** The first key behind those that begin with `prefix`; none behind 0xff bytes alone. */
function endOf(prefix: Uint8Array): Uint8Array | undefined {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last < 0) return undefined;
  const end = prefix.slice(0, last + 1);
  end[last]!++;
  return end;
}

function linkTo(parameters: Record<string, string>): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== "");
  return `/kv?${new URLSearchParams(given)}`;
}

/** What a page of keys is about. */
interface Place {
  readonly prefix: string;
  readonly after: string;
  /** The key that is shown beside, in hexadecimal. */
  readonly hex: string;
}

/** A page of the keys that begin with `prefix` and stand behind `after`, which is in hexadecimal. */
function keysOf(db: Database, { prefix, after, hex }: Place): Record<string, unknown> {
  const start = unescapeBytes(prefix);
  using snapshot = db.snapshot();
  const keys = [...db.keys({
    gte: start,
    lt: endOf(start),
    gt: after === "" ? undefined : codecs.hex.encode(after),
    limit: PAGE_KEYS + 1,
    snapshot,
  })];
  const inside = namespaceOf(prefix);
  let budget = PREVIEW_BUDGET_BYTES;
  const entries = keys.slice(0, PAGE_KEYS).map((key) => {
    const value = budget > 0 ? db.getSync(key, { snapshot }) : undefined;
    budget -= value?.length ?? 0;
    const { namespace, text } = nameOf(key);
    const own = codecs.hex.decode(key);
    return {
      namespace: namespace === inside ? "" : namespace,
      key: text === "" ? "(empty)" : text.length > 200 ? `${text.slice(0, 200)}…` : text,
      raw: escapeBytes(key).slice(0, 1_000),
      href: linkTo({ prefix, after, hex: own }),
      isCurrent: own === hex,
      value: value === undefined ? "…" : preview(value),
      size: value === undefined ? "" : formatSize(value.length),
    };
  });
  const last = keys.length > PAGE_KEYS ? keys[PAGE_KEYS - 1]! : undefined;
  const next = last && linkTo({ prefix, after: codecs.hex.decode(last) });
  const first = after === "" ? undefined : linkTo({ prefix });
  return { entries, first, next, pages: first !== undefined || next !== undefined };
}

/** The namespace whose keys begin with a prefix, if it is the way to one. */
function namespaceOf(prefix: string): string {
  return /^(?:![^!]+!)+=$/.test(prefix) ? prefix.slice(1, -2).replaceAll("!!", "/") : "";
}

/** Links to the namespaces; none where the store has none. */
function namespacesOf(db: Database, prefix: string): Record<string, unknown>[] {
  const names = listNamespaces(db);
  if (names.length === 0) return [];
  return ["", ...names].map((name) => {
    const root = name === "" ? "" : escapeBytes(rootOf(name)!);
    return {
      name: name === "" ? "All" : name,
      href: linkTo({ prefix: root }),
      isCurrent: root === prefix,
    };
  });
}

/** The beginning of a value; a character that the cut goes through is left out. */
function preview(value: Uint8Array): string {
  if (value.length <= PREVIEW_BYTES) return escapeBytes(value);
  let end = PREVIEW_BYTES;
  while (end > PREVIEW_BYTES - 4 && (value[end]! & 0xc0) === 0x80) end--;
  return `${escapeBytes(value.subarray(0, end))}…`;
}

/** JSON that says the same laid out, so that it can be written back as it was. */
function layOut(text: string): string | undefined {
  if (!/^[[{]/.test(text)) return undefined;
  try {
    const value = JSON.parse(text);
    return JSON.stringify(value) === text ? JSON.stringify(value, null, 2) : undefined;
  } catch {
    // It is not JSON, or too deep to be laid out.
    return undefined;
  }
}

/** The entry under a key, or an empty form for a new one. */
function entryOf(db: Database, key: Uint8Array, back: string): Record<string, unknown> {
  const value = db.getSync(key);
  const about = {
    isChosen: true,
    key: escapeBytes(key),
    hex: codecs.hex.decode(key),
    back,
    seen: markOf(value),
  };
  if (value === undefined) return { ...about, isNew: true, isText: true, answer: "", rows: 3 };
  const isWhole = value.length <= MAX_SHOWN_BYTES;
  const answerSize = isWhole
    ? formatSize(value.length)
    : `${formatSize(value.length)}, the first ${formatSize(MAX_SHOWN_BYTES)}`;
  let text: string | undefined;
  try {
    text = isWhole ? codecs.utf8.decode(value) : undefined;
  } catch {
    // Not text.
  }
  // A form gives only plain text back as it was.
  if (text === undefined || /[^\P{Cc}\t\n]/u.test(text)) {
    return { ...about, answerSize, answer: escapeBytes(value.subarray(0, MAX_SHOWN_BYTES)) };
  }
  const answer = layOut(text) ?? text;
  const rows = Math.min(16, Math.max(3, answer.split("\n").length + 1));
  return { ...about, answerSize, isText: true, answer, rows };
}

/** Makes a change that a form asks for; what came of it in a few words. */
async function change(db: Database, form: FormData): Promise<string> {
  const action = String(form.get("action") ?? "");
  const key = codecs.hex.encode(String(form.get("hex") ?? ""));
  if (action === "fill") return await fill(db);
  if (action === "compact") {
    await db.compactRange();
    return "The store is compacted.";
  }
  if (action === "clear") {
    await db.namespace("sample").clear();
    return "The sample entries are removed.";
  }
  checkSeen(form.get("seen"), markOf(db.getSync(key)), "The entry");
  if (action === "delete") {
    await db.delete(key);
    return "The entry is deleted.";
  }
  if (action !== "put") throw new HttpError(400, "There is no such action");
  // Forms send line breaks as CR LF. What is shown laid out is kept as short as it was.
  const text = String(form.get("value") ?? "").replaceAll("\r\n", "\n");
  const before = db.getSync(key);
  const wasLaidOut = before !== undefined && layOut(new TextDecoder().decode(before)) !== undefined;
  await db.put(key, codecs.utf8.encode(wasLaidOut ? compactJson(text) : text));
  return "Saved.";
}

/** JSON without its layout; a text that is not JSON, or would lose digits, as it is. */
function compactJson(text: string): string {
  try {
    const compact = JSON.stringify(JSON.parse(text));
    return compact === text.replace(/("(?:[^"\\]|\\.)*")|\s+/g, "$1") ? compact : text;
  } catch {
    return text;
  }
}

/** Adds entries under random keys in the namespace `sample`, so that there is something to compact. */
async function fill(db: Database): Promise<string> {
  const { levels } = db.stats();
  if (levels.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > MAX_FILL_BYTES) {
    return `The store has over ${formatSize(MAX_FILL_BYTES)} already: nothing was added.`;
  }
  const sample = db.namespace("sample", { keyEncoding: "number", valueEncoding: "utf8" });
  for (let done = 0; done < FILL_ENTRIES; done += FILL_BATCH) {
    await db.write(Array.from({ length: FILL_BATCH }, () => {
      const key = Math.floor(Math.random() * 1e9);
      return sample.putOperation(key, `entry ${key} `.repeat(8));
    }));
    await sleep(0);
  }
  return "20,000 entries are added.";
}

/** The page `/kv` of the store that `open` gives, which is undefined while it does not run. */
export function kvPage(open: () => OpenStore | undefined): ConsolePage {
  return {
    ...KV.page,
    mount(console) {
      console.template(TEMPLATE);
      const script = serveModule(console, "kv");
      const style = console.asset("kv.css", STYLE);
      /** Reads that this page has caused: the figures are shown without. */
      const ownReads = new WeakMap<Database, number>();
      const figures = (db: Database) => figuresOf(db, ownReads.get(db) ?? 0);
      const show = (c: Context, problem = ""): Response => {
        const store = open();
        const options = { scripts: [script], styles: [style] };
        if (!store) return console.render(c, { problem: "The store does not run." }, options);
        const { db, path } = store;
        const query = new URL(c.lazyReq.url).searchParams;
        const parameter = (name: string) => (query.get(name) ?? "").slice(0, MAX_INPUT);
        const place = {
          prefix: parameter("prefix"),
          after: parameter("after"),
          hex: parameter("hex"),
        };
        const { prefix } = place;
        const data: Record<string, unknown> = {
          path,
          prefix,
          done: parameter("done"),
          ...figures(db),
        };
        const before = db.stats().counters.gets;
        try {
          data.namespaces = namespacesOf(db, prefix);
          Object.assign(data, keysOf(db, place));
          const back = linkTo({ prefix, after: place.after });
          if (query.has("hex") || query.has("key")) {
            const key = query.has("key")
              ? unescapeBytes(parameter("key"))
              : codecs.hex.encode(place.hex);
            Object.assign(data, entryOf(db, key, back));
          } else data.key = prefix;
        } catch (error) {
          if (!(error instanceof KvError)) throw error;
          problem = error instanceof EncodingError
            ? "Write \\xNN for a byte, and \\\\ for a backslash."
            : error.message;
        }
        ownReads.set(db, (ownReads.get(db) ?? 0) + db.stats().counters.gets - before);
        return console.render(c, { ...data, problem }, options);
      };
      console.get("/", (c) => show(c));
      console.get("/stats", (c) => {
        const store = open();
        return store ? c.json(figures(store.db)) : c.text("The store does not run.\n", 503);
      });
      console.post("/", async (c) => {
        const store = open();
        if (!store) return show(c);
        const form = await c.lazyReq.formData();
        try {
          const done = await change(store.db, form);
          // A page of its own, so that loading it again changes nothing.
          const back = new URL(String(form.get("back") ?? ""), "http://console/kv");
          const hex = String(form.get("hex") ?? "");
          if (hex !== "" && form.get("action") === "put") back.searchParams.set("hex", hex);
          back.searchParams.set("done", done);
          return c.redirect(`/kv${back.search}`, 303);
        } catch (error) {
          const isConflict = error instanceof HttpError && error.status === 409;
          if (!isConflict && !(error instanceof KvError)) throw error;
          return show(c, error.message);
        }
      });
    },
  };
}

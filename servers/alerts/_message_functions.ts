/** The functions that Alertmanager adds to the templates of notifications. */
import { Buffer } from "node:buffer";
import { compareText, quote } from "../../_internal/go_text.ts";
import { compileLayout } from "../common/go_time_layout.ts";
import { UTC } from "../../_internal/time_zone.ts";
import * as go from "../../parser/go_template/internal.ts";
import { safeHtml } from "./_escaper.ts";
import { FUNCTIONS } from "./_template_functions.ts";

/** A word of Unicode's rules for titles, in which an apostrophe, a dot or a colon may stand between letters. */
const WORD = /[\p{L}\p{N}_]+(?:['’.:·][\p{L}\p{N}_]+)*/gu;

/** Unlike Prometheus' function of this name, it lowers the rest of each word. */
function title(value: go.Value): string {
  return go.text(value).replace(
    WORD,
    (word) => word.toLowerCase().replace(/\p{Ll}/u, (first) => first.toUpperCase()),
  );
}

/** Go's `json.Marshal`, which sorts the keys of maps and escapes the characters of HTML. */
function toJson(value: go.Value): string {
  const text = JSON.stringify(value ?? null, (_, item) => {
    if (item instanceof Map) {
      return Object.fromEntries([...item].sort(([a], [b]) => compareText(a, b)));
    }
    if (item instanceof go.Struct) {
      return item.integer === undefined ? item.text() : Number(item.integer);
    }
    return typeof item === "bigint" ? Number(item) : item;
  });
  return text.replace(
    /[<>&\u2028\u2029]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function urlUnescape(value: go.Value): string {
  const text = go.text(value).replaceAll("+", " ");
  const wrong = /%(?![\da-f]{2}).{0,2}/is.exec(text);
  if (wrong) go.fail(`invalid URL escape ${quote(wrong[0])}`, "bad_data");
  return text.replace(/(?:%..)+/g, (run) => Buffer.from(run.replaceAll("%", ""), "hex").toString());
}

function base64decode(value: go.Value): string {
  const text = go.text(value).replace(/[\r\n]/g, "");
  if (text.length % 4 !== 0 || !/^[\w-]*={0,2}$/.test(text)) {
    go.fail("illegal base64 data", "bad_data");
  }
  return Buffer.from(text, "base64url").toString();
}

function dict(...args: go.Value[]): go.Value {
  if (args.length % 2 !== 0) go.fail("dict requires an even number of arguments");
  return new Map(
    args.flatMap((key, at) => at % 2 === 0 ? [[go.text(key), args[at + 1]] as const] : []),
  );
}

function parseTime(layout: go.Value, value: go.Value, nowMs: number): go.Time | undefined {
  const [timeMs] = compileLayout(go.text(layout))(go.text(value), nowMs, UTC) ?? [];
  return timeMs === undefined ? undefined : go.Time.at(timeMs);
}

export const MESSAGE_FUNCTIONS: typeof FUNCTIONS = {
  ...FUNCTIONS,

  title,
  trimSpace: (value) => go.text(value).trim(),
  join: (separator, items) => go.list(items).map(go.print).join(go.text(separator)),
  safeHtml,
  safeUrl: go.text,
  urlUnescape,
  base64encode: (value) =>
    Buffer.from(go.text(value)).toString("base64").replaceAll("+", "-").replaceAll("/", "_"),
  base64decode,
  toJson,

  stringSlice: (...items) => items.map(go.text),
  list: (...items) => items,
  append: (...[items, ...more]) => [...go.list(items), ...more],
  dict,

  date: (layout, time) => go.timeOf(time).format(go.text(layout)),
  tz: (name, time) => new go.Time(go.timeOf(time).ns, go.loadLocation(go.text(name))),
  now() {
    return go.Time.at(this.timeMs);
  },
  since(time) {
    return go.durationOf(go.Time.at(this.timeMs).ns - go.timeOf(time).ns);
  },
  toDate(layout, value) {
    return parseTime(layout, value, this.timeMs) ?? go.Time.at();
  },
  mustToDate(layout, value) {
    return parseTime(layout, value, this.timeMs) ??
      go.fail(`cannot parse ${quote(go.text(value))} as ${quote(go.text(layout))}`, "bad_data");
  },
};

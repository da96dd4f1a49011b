// The options of `wal2json` 2.6.
import { SqlError } from "../sql_error.ts";
import { booleanOption, invalidOption, type PluginOption, unknownOption } from "./plugin.ts";
import type { TypedRelation } from "./relation.ts";

const FLAGS = {
  "include-transaction": true,
  "include-xids": false,
  "include-timestamp": false,
  "include-pk": false,
  "include-origin": false,
  "include-schemas": true,
  "include-types": true,
  "include-type-oids": false,
  "include-typmod": true,
  "include-domain-data-type": false,
  "include-column-positions": false,
  "include-not-null": false,
  "include-default": false,
  "include-lsn": false,
  "numeric-data-types-as-string": false,
  "pretty-print": false,
  "write-in-chunks": false,
};
const ACTIONS = ["insert", "update", "delete", "truncate"];
const LISTS = [
  "actions",
  "filter-origins",
  "filter-tables",
  "add-tables",
  "filter-msg-prefixes",
  "add-msg-prefixes",
];
const LATEST_FORMAT = 2;
/** A backslash takes the meaning from the next character. */
const ITEM = /\s*(?<item>(?:\\.|[^\s,\\])+)\s*(?:,(?!\s*$)|$)/gy;
const TABLE = /^(?<schema>(?:\\.|[^.\\])*)\.(?<name>.*)$/;

type TableTest = (relation: TypedRelation) => boolean;

function unescaped(text: string): string {
  return text.replace(/\\(.)/g, "$1");
}

function itemsOf(option: PluginOption): string[] {
  const [, list = ""] = option;
  const matches = [...list.matchAll(ITEM)];
  if (matches.map(([all]) => all).join("") !== list && list.trim() !== "") {
    throw invalidOption(option, "42602");
  }
  return matches.map(({ groups }) => groups!["item"]!);
}

function tableTest(item: string, option: PluginOption): TableTest {
  const parts = TABLE.exec(item)?.groups;
  if (!parts) throw invalidOption(option, "42602");
  return (relation) =>
    (["schema", "name"] as const).every((part) =>
      parts[part] === "*" || unescaped(parts[part]!) === relation[part]
    );
}

function formatOf([, text = "1"]: PluginOption): number {
  if (!/^\s*-?\d+\s*$/.test(text)) {
    throw invalidOption(["format-version", text]);
  }
  const format = Number(text);
  if (format >= 1 && format <= LATEST_FORMAT) return format;
  const range = format < 1 ? "1 or higher" : `${LATEST_FORMAT} or lower`;
  throw new SqlError(
    "0A000",
    `client sent format_version=${format} but we only support format ${range}`,
  );
}

export class Wal2jsonOptions {
  readonly flags = { ...FLAGS };
  format = 1;
  actions: readonly string[] = ACTIONS;
  #addedTables: TableTest[] = [() => true];
  #filteredTables: TableTest[] = [];
  #addedPrefixes: string[] = [];
  #filteredPrefixes: string[] = [];

  constructor(options: readonly PluginOption[]) {
    for (const option of options) {
      const [name] = option;
      if (Object.hasOwn(FLAGS, name)) {
        this.flags[name as keyof typeof FLAGS] = booleanOption(option);
      } else if (LISTS.includes(name)) this.#setList(option, itemsOf(option));
      else if (name === "format-version") this.format = formatOf(option);
      else if (name !== "include-unchanged-toast") throw unknownOption(option);
      else throw new SqlError("42602", `parameter "${name}" was deprecated`);
    }
  }

  hasTable(relation: TypedRelation): boolean {
    return this.#addedTables.some((test) => test(relation)) &&
      !this.#filteredTables.some((test) => test(relation));
  }

  hasPrefix(prefix: string): boolean {
    return (this.#addedPrefixes.length === 0 || this.#addedPrefixes.includes(prefix)) &&
      !this.#filteredPrefixes.includes(prefix);
  }

  /** No change has an origin, so `filter-origins` leaves none out. */
  #setList(option: PluginOption, items: string[]): void {
    const [name, value] = option;
    const tables = () => items.map((item) => tableTest(item, option));
    if (name === "add-tables") this.#addedTables = tables();
    if (name === "filter-tables") this.#filteredTables = tables();
    if (name === "add-msg-prefixes") this.#addedPrefixes = items.map(unescaped);
    if (name === "filter-msg-prefixes") this.#filteredPrefixes = items.map(unescaped);
    if (name !== "actions" || value === undefined) return;
    const odd = items.find((item) => !ACTIONS.includes(item));
    if (odd !== undefined) throw invalidOption([name, odd]);
    this.actions = items;
  }
}

// The output plugin `wal2json` 2.6. Format 1 has a JSON document for each transaction, and format 2 one for each change.
import { Buffer } from "node:buffer";
import type { Row } from "../plan/rows.ts";
import { type Commit, formatLsn } from "../state/change_log.ts";
import * as t from "../types/mod.ts";
import type { ReplicationContext } from "./context.ts";
import {
  commitTimeText,
  type DecodedMessage,
  type DecodedRow,
  type DecodedTruncation,
  isNumber,
  type Plugin,
  type PluginOption,
  type Sink,
  typeName,
  valueText,
} from "./plugin.ts";
import type { TypedColumn, TypedRelation } from "./relation.ts";
import { Wal2jsonOptions } from "./wal2json_options.ts";

/** A member of an object: JSON text, an array of such texts, or an object. One that is `false` is left out. */
type Member = readonly [name: string, value: string | string[] | { members: Member[] } | false];

/** The depth of a change in a document of format 1. */
const CHANGE_DEPTH = 2;
const quoted: (text: string) => string = JSON.stringify;

/** The plugin reads the content as a string of C. */
function contentText(content: Uint8Array): string {
  const end = content.indexOf(0);
  return Buffer.from(end < 0 ? content : content.subarray(0, end)).toString();
}

function columnsAt({ columns }: TypedRelation, places: readonly number[] = []): TypedColumn[] {
  return columns.filter(({ index }) => places.includes(index));
}

export class Wal2json implements Plugin {
  readonly isBinary = false;
  readonly #options: Wal2jsonOptions;
  readonly #flags: Wal2jsonOptions["flags"];
  readonly #blanks: { line: string; indent: string; space: string };
  /** In format 1, the part of the document that has not been sent. */
  #document = "";
  #changeCount = 0;

  constructor(
    readonly backend: ReplicationContext,
    options: readonly PluginOption[],
    readonly sink: Sink,
  ) {
    this.#options = new Wal2jsonOptions(options);
    this.#flags = this.#options.flags;
    this.#blanks = this.#flags["pretty-print"] && this.#options.format === 1
      ? { line: "\n", indent: "\t", space: " " }
      : { line: "", indent: "", space: "" };
  }

  begin(commit: Commit): void {
    if (this.#options.format === 2) return this.#writeBoundary("B", commit);
    const [xid, timestamp, origin] = this.#facts(commit);
    const nextLsn: Member = ["nextlsn", this.#lsn(commit.endLsn)];
    this.#changeCount = 0;
    this.#document = "";
    this.#append(this.#opening([xid!, nextLsn, timestamp!, origin!]));
  }

  row(change: DecodedRow, commit: Commit): void {
    const { kind, relation } = change;
    if (!this.#options.actions.includes(kind) || !this.#options.hasTable(relation)) return;
    if (kind !== "insert" && !relation.key) return this.#warnOfKey(change);
    if (this.#options.format === 1) return this.#addChange(this.#rowAsArrays(change));
    const action = kind[0]!.toUpperCase();
    this.#writeAction(action, commit, change.lsn, this.#rowAsObjects(change));
  }

  /** Format 1 has no place for it. */
  truncate({ lsn, relations }: DecodedTruncation, commit: Commit): void {
    if (this.#options.format === 1 || !this.#options.actions.includes("truncate")) return;
    for (const relation of relations.filter((one) => this.#options.hasTable(one))) {
      this.#writeAction("T", commit, lsn, this.#names(relation));
    }
  }

  message({ lsn, isTransactional, prefix, content }: DecodedMessage, commit: Commit): void {
    if (!this.#options.hasPrefix(prefix)) return;
    const members: Member[] = [
      ["transactional", String(isTransactional)],
      ["prefix", quoted(prefix)],
      ["content", quoted(contentText(content))],
    ];
    if (this.#options.format === 2) return this.#writeAction("M", commit, lsn, members);
    members.unshift(["kind", '"message"']);
    if (isTransactional) return this.#addChange(members);

    const { line, indent } = this.#blanks;
    const change = indent.repeat(CHANGE_DEPTH) + this.#object(members, CHANGE_DEPTH);
    this.sink.write(`${this.#opening([])}${line}${change}${line}${indent}]${line}}`);
  }

  commit(commit: Commit): void {
    if (this.#options.format === 2) return this.#writeBoundary("C", commit);
    const { line, indent } = this.#blanks;
    this.sink.write(`${this.#document}${this.#separator}${indent}]${line}}`);
    this.#document = "";
  }

  #warnOfKey({ kind, relation: { schema, name } }: DecodedRow): void {
    const message = this.#options.format === 1
      ? `table "${name}" without primary key or replica identity is nothing`
      : `no tuple identifier for ${kind.toUpperCase()} in table "${schema}"."${name}"`;
    this.sink.warn("01000", message);
  }

  get #separator(): string {
    return this.#flags["write-in-chunks"] ? "" : this.#blanks.line;
  }

  #object(members: Member[], depth: number): string {
    const { line, indent, space } = this.#blanks;
    const texts = members.flatMap(([name, value]) => {
      if (value === false) return [];
      const text = typeof value === "string"
        ? value
        : Array.isArray(value)
        ? `[${value.join(`,${space}`)}]`
        : this.#object(value.members, depth + 1);
      return `${line}${indent.repeat(depth + 1)}"${name}":${space}${text}`;
    });
    return `{${texts.join(",")}${line}${indent.repeat(depth)}}`;
  }

  /** A document of format 1 up to the start of its changes. */
  #opening(members: Member[]): string {
    const whole = this.#object([...members, ["change", []]], 0);
    return whole.slice(0, whole.lastIndexOf("]"));
  }

  #append(text: string): void {
    if (this.#flags["write-in-chunks"]) return this.sink.write(text);
    this.#document += text;
    this.backend.checkMemory(this.#document.length);
  }

  #addChange(members: Member[]): void {
    const start = this.#separator + this.#blanks.indent.repeat(CHANGE_DEPTH);
    const comma = this.#changeCount++ > 0 ? "," : "";
    this.#append(start + comma + this.#object(members, CHANGE_DEPTH));
  }

  #writeBoundary(action: "B" | "C", commit: Commit): void {
    if (!this.#flags["include-transaction"]) return;
    this.#writeAction(action, commit, commit.lsn, [["nextlsn", this.#lsn(commit.endLsn)]]);
  }

  #writeAction(action: string, commit: Commit, lsn: number, members: Member[]): void {
    const head: Member[] = [["action", `"${action}"`], ...this.#facts(commit), [
      "lsn",
      this.#lsn(lsn),
    ]];
    this.sink.write(this.#object([...head, ...members], 0));
  }

  /** They are null for a message outside of a transaction. */
  #facts(commit: Commit): Member[] {
    const flags = this.#flags;
    const fact = (text: () => string) => commit.xid === 0 ? "null" : text();
    return [
      ["xid", flags["include-xids"] && fact(() => String(commit.xid >>> 0))],
      [
        "timestamp",
        flags["include-timestamp"] && fact(() => quoted(commitTimeText(this.backend, commit))),
      ],
      ["origin", flags["include-origin"] && fact(() => "0")],
    ];
  }

  #lsn(lsn: number): string | false {
    return this.#flags["include-lsn"] && quoted(formatLsn(lsn));
  }

  #names({ schema, name }: TypedRelation): Member[] {
    return [["schema", this.#flags["include-schemas"] && quoted(schema)], ["table", quoted(name)]];
  }

  /** The type that a column is said to have, which may be the base type of its domain. */
  #shownType({ type, typmod }: TypedColumn): { type: t.Type; typmod: number } {
    return type.base && this.#flags["include-domain-data-type"]
      ? { type: type.base, typmod: type.baseTypmod ?? -1 }
      : { type, typmod };
  }

  #typeText(column: TypedColumn): string {
    const { type, typmod } = this.#shownType(column);
    const name = this.#flags["include-typmod"] || this.#options.format === 2
      ? typeName(this.backend, type, typmod)
      : type.name;
    return /^"[^"\\]*"$/.test(name) ? name : quoted(name);
  }

  #valueText(column: TypedColumn, row: Row, type: t.Type): string {
    const text = valueText(this.backend, column, row);
    if (text === null) return "null";
    if (type.oid === t.bool.oid) return String(text === "t");
    if (type.oid === t.bytea.oid) return quoted(text.slice("\\x".length));
    if (!isNumber(type) || this.#flags["numeric-data-types-as-string"]) return quoted(text);
    return /^(?:NaN|-?Infinity)$/.test(text) ? "null" : text;
  }

  /** The plugin does not escape the text of a default, and may then write invalid JSON. This does. */
  #defaultText(column: TypedColumn): string {
    return column.default === undefined ? "null" : quoted(column.default);
  }

  /** In format 1, each property of the columns is an array. */
  #arrays(prefix: "column" | "key" | "pk", columns: TypedColumn[], row?: Row): Member[] {
    const flags = this.#flags;
    const list = (
      name: string,
      isShown: boolean,
      text: (column: TypedColumn) => string,
    ): Member => [
      prefix + name,
      isShown && columns.map(text),
    ];
    const isWhole = prefix === "column";
    return [
      list("names", true, ({ name }) => quoted(name)),
      flags["include-types"]
        ? list("types", true, (column) => this.#typeText(column))
        : ["pktypes", prefix === "pk" && []],
      list(
        "typeoids",
        flags["include-type-oids"] && prefix !== "pk",
        (column) => String(this.#shownType(column).type.oid),
      ),
      list(
        "positions",
        isWhole && flags["include-column-positions"],
        ({ index }) => `${index + 1}`,
      ),
      list("optionals", isWhole && flags["include-not-null"], ({ notNull }) => String(!notNull)),
      list("defaults", isWhole && flags["include-default"], (column) => this.#defaultText(column)),
      list(
        "values",
        row !== undefined,
        (column) => this.#valueText(column, row!, this.#shownType(column).type),
      ),
    ];
  }

  #rowAsArrays({ kind, relation, old, row }: DecodedRow): Member[] {
    const identified = old ?? row!;
    const key = columnsAt(relation, relation.key).filter(({ index }) => identified[index] !== null);
    const hasPrimaryKey = this.#flags["include-pk"] && relation.primaryKey !== undefined;
    return [
      ["kind", `"${kind}"`],
      ...this.#names(relation),
      ...row ? this.#arrays("column", relation.columns, row) : [],
      [
        "pk",
        hasPrimaryKey && { members: this.#arrays("pk", columnsAt(relation, relation.primaryKey)) },
      ],
      ["oldkeys", kind !== "insert" && { members: this.#arrays("key", key, identified) }],
    ];
  }

  /** In format 2, each column is an object. */
  #columnObject(column: TypedColumn, row: Row | undefined, isWhole: boolean): string {
    const flags = this.#flags;
    return this.#object([
      ["name", quoted(column.name)],
      ["type", flags["include-types"] && this.#typeText(column)],
      ["typeoid", flags["include-type-oids"] && String(column.oid)],
      ["value", row !== undefined && this.#valueText(column, row, column.type)],
      ["optional", isWhole && flags["include-not-null"] && String(!column.notNull)],
      ["position", isWhole && flags["include-column-positions"] && String(column.index + 1)],
      ["default", isWhole && flags["include-default"] && this.#defaultText(column)],
    ], 0);
  }

  #rowAsObjects({ kind, relation, old, row }: DecodedRow): Member[] {
    const objects = (places: readonly number[] | undefined, values?: Row) =>
      columnsAt(relation, places).map((column) => this.#columnObject(column, values, false));
    return [
      ...this.#names(relation),
      [
        "columns",
        row !== null && relation.columns.map((one) => this.#columnObject(one, row, true)),
      ],
      ["identity", kind !== "insert" && objects(relation.key, old ?? row!)],
      ["pk", this.#flags["include-pk"] && objects(relation.primaryKey)],
    ];
  }
}

// The output plugin `test_decoding`: a line of text for each change (PostgreSQL 15, appendix F.45).
import { Buffer } from "node:buffer";
import type { Row } from "../plan/rows.ts";
import type { Commit } from "../state/change_log.ts";
import { quoteIfNeeded } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import type { ReplicationContext } from "./context.ts";
import {
  booleanOption,
  commitTimeText,
  type DecodedMessage,
  type DecodedRow,
  type DecodedTruncation,
  isNumber,
  type Plugin,
  type PluginOption,
  type Sink,
  typeName,
  unknownOption,
  valueText,
} from "./plugin.ts";
import type { TypedRelation } from "./relation.ts";

/** The last three change nothing: all changes are local, rewrites are not recorded, and nothing is sent early. */
const DEFAULTS = {
  "include-xids": true,
  "include-timestamp": false,
  "force-binary": false,
  "skip-empty-xacts": false,
  "only-local": false,
  "include-rewrites": false,
  "stream-changes": false,
};

function literal(type: t.Type, text: string | null): string {
  if (text === null) return "null";
  if (isNumber(type)) return text;
  if (type.oid === t.bool.oid) return String(text === "t");
  if (type.oid === t.bit.oid || type.oid === t.varbit.oid) return `B'${text}'`;
  return `'${text.replaceAll("'", "''")}'`;
}

function tableName({ schema, name }: TypedRelation): string {
  return `${quoteIfNeeded(schema)}.${quoteIfNeeded(name)}`;
}

export class TestDecoding implements Plugin {
  readonly #options = { ...DEFAULTS };
  #hasBegun = false;

  constructor(
    readonly backend: ReplicationContext,
    options: readonly PluginOption[],
    readonly sink: Sink,
  ) {
    for (const option of options) {
      if (!Object.hasOwn(DEFAULTS, option[0])) throw unknownOption(option);
      this.#options[option[0] as keyof typeof DEFAULTS] = booleanOption(option);
    }
  }

  get isBinary(): boolean {
    return this.#options["force-binary"];
  }

  begin(commit: Commit): void {
    this.#hasBegun = false;
    if (!this.#options["skip-empty-xacts"]) this.#begin(commit, false);
  }

  row({ kind, relation, old, row }: DecodedRow, commit: Commit): void {
    const before = old && this.#tuple(relation, old, true);
    const after = row && this.#tuple(relation, row, false);
    const data = before !== null && after !== null
      ? ` old-key:${before} new-tuple:${after}`
      : after ?? before ?? " (no-tuple-data)";
    this.#begin(commit, true);
    this.sink.write(`table ${tableName(relation)}: ${kind.toUpperCase()}:${data}`);
  }

  truncate({ relations, cascade, restart }: DecodedTruncation, commit: Commit): void {
    const flags = (restart ? " restart_seqs" : "") + (cascade ? " cascade" : "");
    this.#begin(commit, true);
    this.sink.write(
      `table ${relations.map(tableName).join(", ")}: TRUNCATE:${flags || " (no-flags)"}`,
    );
  }

  message({ isTransactional, prefix, content }: DecodedMessage, commit: Commit): void {
    const head = `message: transactional: ${Number(isTransactional)} prefix: ${prefix}, ` +
      `sz: ${content.length} content:`;
    if (isTransactional && this.backend.version >= 17) this.#begin(commit, true);
    this.sink.write(Buffer.concat([Buffer.from(head), content]));
  }

  commit(commit: Commit): void {
    if (!this.#hasBegun) return;
    const time = this.#options["include-timestamp"]
      ? ` (at ${commitTimeText(this.backend, commit)})`
      : "";
    this.sink.write(`COMMIT${this.#xid(commit)}${time}`);
  }

  #begin(commit: Commit, isPreamble: boolean): void {
    if (!this.#hasBegun) this.sink.write(`BEGIN${this.#xid(commit)}`, isPreamble);
    this.#hasBegun = true;
  }

  #xid({ xid }: Commit): string {
    return this.#options["include-xids"] ? ` ${xid >>> 0}` : "";
  }

  #tuple({ columns }: TypedRelation, row: Row, skipsNulls: boolean): string {
    const { backend } = this;
    let line = "";
    for (const column of columns) {
      const { name, type } = column;
      const text = valueText(backend, column, row);
      if (text === null && skipsNulls) continue;
      line += ` ${quoteIfNeeded(name)}[${typeName(backend, type)}]:${literal(type, text)}`;
    }
    return line;
  }
}

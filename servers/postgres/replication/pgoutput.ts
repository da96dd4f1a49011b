// The output plugin `pgoutput`, which subscribers read (PostgreSQL 15, sections 55.5 and 55.9). A transaction is
// sent after its commit, whatever `streaming` allows.
import { Buffer } from "node:buffer";
import { MessageWriter } from "../../../orm/internal.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Commit, Verdict } from "../state/change_log.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { TriggerEvent } from "../syntax/statement_ast.ts";
import { invalidParameter } from "../types/errors.ts";
import type { ReplicationContext } from "./context.ts";
import {
  commitTime,
  type DecodedMessage,
  type DecodedRow,
  type DecodedTruncation,
  parseBoolean,
  type Plugin,
  type PluginOption,
  type Sink,
} from "./plugin.ts";
import type { Published, TypedColumn, TypedRelation, TypedShape } from "./relation.ts";

const MAX_SENT_RELATIONS = 10_000;
const TRUNCATE_CASCADE = 1, TRUNCATE_RESTART = 2;
const NAME = /\s*(?:"(?<quoted>(?:[^"]|"")+)"|(?<bare>[^\s,"]+))\s*(?:,(?!\s*$)|$)/gy;

interface Options {
  publications: string[];
  binary: boolean;
  messages: boolean;
}

/** How the changes of a table reach this subscriber. */
interface Route {
  /** The table itself, or the one that it is published as. */
  target: TypedShape;
  /** The columns of `target` that are sent, each with its place in the recorded rows. */
  columns: { column: TypedColumn; place: number }[];
  /** The events that are sent, each with the filters of which one must pass, if it has any. */
  events: Map<TriggerEvent, number[] | undefined>;
}

function parseNames(list: string): string[] {
  const matches = [...list.matchAll(NAME)];
  if (matches.map(([all]) => all).join("") !== list && list.trim() !== "") {
    throw new SqlError("42602", "invalid publication_names syntax");
  }
  return matches.map(({ groups }) =>
    groups!["quoted"]?.replaceAll('""', '"') ??
      groups!["bare"]!.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
  );
}

function checkVersion(backend: ReplicationContext, text: string | undefined): number {
  const latest = backend.version >= 16 ? 4 : 3;
  if (!/^\s*\d+$/.test(text ?? "0")) throw invalidParameter("invalid proto_version");
  const version = Number(text ?? 0);
  if (version >= 1 && version <= latest) return version;
  const subject = backend.version >= 16 ? "server only supports" : "we only support";
  const range = version < 1 ? "1 or higher" : `${latest} or lower`;
  throw new SqlError(
    "0A000",
    `client sent proto_version=${version} but ${subject} protocol ${range}`,
  );
}

function parseOptions(backend: ReplicationContext, list: readonly PluginOption[]): Options {
  const known = [
    "proto_version",
    "publication_names",
    "binary",
    "messages",
    "streaming",
    "two_phase",
  ];
  if (backend.version >= 16) known.push("origin");
  const options = new Map<string, string>();
  for (const [name, value = "true"] of list) {
    if (!known.includes(name)) throw new SqlError("XX000", `unrecognized pgoutput option: ${name}`);
    if (options.has(name)) throw syntaxError("conflicting or redundant options");
    options.set(name, value);
  }
  const flag = (name: string): boolean => {
    const value = options.get(name) ?? "off";
    if (/^(?:true|false|on|off)$/i.test(value)) return parseBoolean(value)!;
    throw syntaxError(`${name} requires a Boolean value`);
  };

  const publications = parseNames(options.get("publication_names") ?? "");
  const absent = known.slice(0, 2).find((name) => !options.has(name));
  if (absent && backend.version >= 17) throw invalidParameter(`option "${absent}" missing`);
  const version = checkVersion(backend, options.get("proto_version"));
  if (publications.length === 0 && backend.version < 17) {
    throw invalidParameter("publication_names parameter missing");
  }
  const isParallel = backend.version >= 16 &&
    options.get("streaming")?.toLowerCase() === "parallel";
  const [feature, needed] = isParallel ? ["parallel streaming", 4] : ["streaming", 2];
  if ((isParallel || flag("streaming")) && version < needed) {
    const message = `requested proto_version=${version} does not support ${feature}`;
    throw invalidParameter(`${message}, need ${needed} or higher`);
  }
  if (flag("two_phase")) throw unsupported("decoding prepared transactions (two_phase)");
  // No change has an origin, so both values give all.
  const origin = options.get("origin") ?? "any";
  if (!/^(?:any|none)$/i.test(origin)) {
    throw invalidParameter(`unrecognized origin value: "${origin}"`);
  }
  return { publications, binary: flag("binary"), messages: flag("messages") };
}

function passes(filters: number[], verdicts: readonly Verdict[]): boolean {
  return filters.some((index) => {
    const verdict = verdicts[index]!;
    if (typeof verdict !== "boolean") throw new SqlError(...verdict);
    return verdict;
  });
}

/** An update that takes a row into a filter is an insertion, and one that takes it out is a deletion. */
function filteredKind(
  { kind, oldVerdicts, verdicts }: DecodedRow,
  filters: number[] | undefined,
): DecodedRow["kind"] | undefined {
  if (!filters) return kind;
  const before = oldVerdicts && passes(filters, oldVerdicts);
  const after = verdicts && passes(filters, verdicts);
  if (!oldVerdicts || !verdicts || before === after) return before || after ? kind : undefined;
  return after ? "insert" : "delete";
}

/** Of several publications, those decide the columns and the filters that send the table at the highest level. */
function routeOf(relation: TypedRelation, all: Published[]): Route {
  const level = Math.max(...all.map((one) => one.level));
  const highest = all.filter((one) => one.level === level);
  const ancestor = relation.ancestors[level];
  const target = ancestor ?? relation;
  const sent = highest[0]!.columns;
  if (highest.some(({ columns }) => columns.join() !== sent.join())) {
    throw new SqlError(
      "0A000",
      `cannot use different column lists for table "${target.schema}.${target.name}" in different publications`,
    );
  }

  const events: Route["events"] = new Map();
  for (const event of all.flatMap((one) => one.events)) {
    const filters = highest.filter((one) => one.events.includes(event)).map(({ filter }) => filter);
    const isFiltered = filters.length > 0 && !filters.includes(undefined);
    events.set(event, isFiltered ? filters as number[] : undefined);
  }
  const columns = target.columns.filter(({ index }) => sent.includes(index))
    .map((column) => ({ column, place: ancestor?.places[column.index] ?? column.index }));
  return { target, columns, events };
}

export class Pgoutput implements Plugin {
  readonly isBinary = true;
  readonly #options: Options;
  readonly #out = new MessageWriter();
  readonly #routes = new WeakMap<TypedRelation, Route | undefined>();
  /** By OID, the definition that the subscriber has. */
  readonly #sent = new Map<number, TypedRelation>();
  /** The publications that a warning has named. */
  readonly #missing = new Set<string>();
  #hasBegun = false;

  constructor(
    readonly backend: ReplicationContext,
    options: readonly PluginOption[],
    readonly sink: Sink,
  ) {
    this.#options = parseOptions(backend, options);
  }

  /** A transaction that has nothing for the subscriber is not sent. */
  begin(): void {
    this.#hasBegun = false;
  }

  row(change: DecodedRow, commit: Commit): void {
    const route = this.#route(change.relation);
    if (!route?.events.has(change.kind) || (!change.old && !change.row)) return;
    const kind = filteredKind(change, route.events.get(change.kind));
    if (!kind) return;

    this.#begin(commit);
    this.#describe(change.relation, route);
    const out = this.#start(kind[0]!.toUpperCase());
    out.u32(route.target.oid);
    if (change.old && kind !== "insert") {
      this.#tuple(route.target.identity === "f" ? "O" : "K", route, change.old);
    }
    if (kind !== "delete") this.#tuple("N", route, change.row!);
    this.#send();
  }

  truncate({ relations, cascade, restart }: DecodedTruncation, commit: Commit): void {
    const sent = relations.filter((relation) => {
      const route = this.#route(relation);
      return route?.events.has("truncate") && route.target === relation;
    });
    if (sent.length === 0) return;

    this.#begin(commit);
    for (const relation of sent) {
      // PostgreSQL takes a truncation for a change of the table, and describes it before and after.
      this.#sent.delete(relation.oid);
      this.#describe(relation, this.#route(relation)!);
      this.#sent.delete(relation.oid);
    }
    const out = this.#start("T");
    out.u32(sent.length);
    out.byte((cascade ? TRUNCATE_CASCADE : 0) | (restart ? TRUNCATE_RESTART : 0));
    for (const { oid } of sent) out.u32(oid);
    this.#send();
  }

  message({ lsn, isTransactional, prefix, content }: DecodedMessage, commit: Commit): void {
    if (!this.#options.messages) return;
    if (isTransactional) this.#begin(commit);
    const out = this.#start("M");
    out.byte(Number(isTransactional));
    out.int64(BigInt(lsn));
    this.#name(prefix);
    out.sizedBytes(content);
    this.#send();
  }

  commit(commit: Commit): void {
    if (!this.#hasBegun) return;
    const out = this.#start("C");
    out.byte(0);
    for (const number of [commit.lsn, commit.endLsn, commitTime(commit)]) out.int64(BigInt(number));
    this.#send();
  }

  #begin(commit: Commit): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    const out = this.#start("B");
    out.int64(BigInt(commit.lsn));
    out.int64(BigInt(commitTime(commit)));
    out.u32(commit.xid);
    this.#send();
  }

  #route(relation: TypedRelation): Route | undefined {
    if (this.#routes.has(relation)) return this.#routes.get(relation);
    const existing = new Map(relation.publications);
    const all = this.#options.publications.flatMap((name) => {
      if (!existing.has(name)) this.#reportMissing(name);
      return existing.get(name) ?? [];
    });
    const route = all.length > 0 ? routeOf(relation, all) : undefined;
    this.#routes.set(relation, route);
    return route;
  }

  /** A publication counts as of the change, so creating it later does not help. */
  #reportMissing(name: string): void {
    const { backend } = this;
    if (backend.version < 18) throw new SqlError("42704", `publication "${name}" does not exist`);
    if (this.#missing.has(name)) return;
    this.#missing.add(name);
    this.sink.warn("55000", `skipped loading publication "${name}"`, {
      detail: "These changes are older than the publication.",
      hint: "If it is missing, run CREATE PUBLICATION.",
    });
  }

  /** Sends the definition of a table, unless the subscriber has it. */
  #describe(relation: TypedRelation, route: Route): void {
    if (this.#sent.get(relation.oid) === relation) return;
    if (this.#sent.size === MAX_SENT_RELATIONS) this.#sent.clear();
    this.#sent.set(relation.oid, relation);

    const columns = route.columns.map(({ column }) => column);
    if (route.target !== relation) this.#describeTable(route.target, columns);
    const names = columns.map(({ name }) => name);
    this.#describeTable(relation, relation.columns.filter(({ name }) => names.includes(name)));
  }

  #describeTable({ oid, schema, name, identity, key }: TypedShape, columns: TypedColumn[]): void {
    for (const { oid, custom } of columns) {
      if (!custom) continue;
      this.#start("Y").u32(oid);
      this.#name(custom.schema === "pg_catalog" ? "" : custom.schema);
      this.#name(custom.name);
      this.#send(true);
    }

    const out = this.#start("R");
    out.u32(oid);
    this.#name(schema);
    this.#name(name);
    out.text(identity);
    out.u16(columns.length);
    for (const column of columns) {
      out.byte(Number(key?.includes(column.index) ?? false));
      this.#name(column.name);
      out.u32(column.oid);
      out.u32(column.typmod);
    }
    this.#send(true);
  }

  #tuple(marker: string, { columns }: Route, row: Row): void {
    const { backend } = this, out = this.#out;
    const encoding = backend.clientEncoding;
    out.text(marker);
    out.u16(columns.length);
    for (const { column: { type }, place } of columns) {
      const value = row[place] ?? null;
      const isBinary = this.#options.binary && type.send !== undefined;
      out.text(value === null ? "n" : isBinary ? "b" : "t");
      if (value === null) continue;
      if (isBinary) out.sizedBytes(type.send!(value, backend));
      else if (encoding) out.sizedBytes(encoding.toBytes(type.format(value, backend)));
      else out.sizedText(type.format(value, backend));
    }
  }

  #name(name: string): void {
    const encoding = this.backend.clientEncoding;
    if (!encoding) return this.#out.cstring(name);
    this.#out.append(encoding.toBytes(name));
    this.#out.byte(0);
  }

  #start(type: string): MessageWriter {
    this.#out.clear();
    this.#out.text(type);
    return this.#out;
  }

  #send(isPreamble = false): void {
    this.sink.write(Buffer.from(this.#out.view()), isPreamble);
  }
}

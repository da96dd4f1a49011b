import { Buffer } from "node:buffer";
import { detach } from "../../../../_internal/detach.ts";
import { condition, NULL, parseValue } from "../../analyzer/coercion.ts";
import { tableEntry } from "../../analyzer/columns.ts";
import type { Scope } from "../../analyzer/scope.ts";
import { columnDefault } from "../../analyzer/stored.ts";
import { targetTable } from "../../analyzer/write_target.ts";
import type { CatalogContext } from "../../catalog/context.ts";
import { columnIndex } from "../../catalog/names.ts";
import { type CatalogObject, isTable, liveColumns, type Table } from "../../catalog/objects.ts";
import { permissionDenied } from "../../catalog/rights.ts";
import { rowFunction } from "../../executor/compiler.ts";
import { Effects } from "../../executor/effects.ts";
import { rowWriter } from "../../executor/hierarchy_writer.ts";
import { compileQuery } from "../../executor/prepared.ts";
import type { Result } from "../../executor/result.ts";
import { TableWriter } from "../../executor/table_writer.ts";
import { AllowedFile } from "../../external/allowed_file.ts";
import { freeReferences } from "../../plan/plan.ts";
import type { Row } from "../../plan/rows.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import type { Task } from "../../state/wait.ts";
import type { Of } from "../../syntax/ast.ts";
import { tableQuery } from "../../syntax/queries.ts";
import type { Statement } from "../../syntax/statement_ast.ts";
import { inCategory } from "../../types/categories.ts";
import { type Field, int2, int4, int8, type Value } from "../../types/mod.ts";
import { decodeValue } from "../client_values.ts";
import type { CommandContext } from "../context.ts";
import { readBinary } from "./binary.ts";
import { CHUNK_BYTES, type Chunks, CopyData } from "./data.ts";
import { CopyFormat } from "./format.ts";
import { CopyProgress } from "./progress.ts";
import { lazy } from "../../catalog/lazy.ts";
import { type Encoding, encodingOf } from "../../types/encodings.ts";
import { decodeText } from "../../syntax/lexer.ts";

type CopyFrom = Of<Statement, "copyFrom">;

interface CopyTarget {
  table: Table;
  columns: number[];
  format: CopyFormat;
}

function copiedColumns(table: Table, names: string[] | undefined): number[] {
  return names?.map((name, i, all) => {
    const index = columnIndex(table, name);
    if (all.indexOf(name) < i) {
      throw new SqlError("42701", `column "${name}" specified more than once`);
    }
    if (table.columns[index]!.generated) {
      throw new SqlError("42P10", `column "${name}" is a generated column`, {
        detail: "Leave generated columns out of the column list of COPY.",
      });
    }
    return index;
  }) ?? liveColumns(table).filter((i) => !table.columns[i]!.generated);
}

/** Checks a COPY FROM before any data is read. */
export function copyTarget(
  scope: Scope<CommandContext>,
  statement: CopyFrom,
): CopyTarget {
  const table = targetTable(scope, statement.table);
  if (!scope.backend.catalog.isTemporary(table)) scope.backend.checkWritable("COPY FROM");
  scope.backend.transaction.lockTable(table, "row exclusive");
  const columns = copiedColumns(table, statement.columns);
  rowFilter(scope, table, statement);
  if (statement.file !== undefined) {
    scope.rights.requirePredefined("pg_read_server_files", "COPY from a file");
  }
  if (!scope.rights.hasOnColumns(table, "insert", columns)) {
    throw permissionDenied(table);
  }
  if (scope.rights.isRestricted(table)) {
    throw new SqlError("0A000", "COPY FROM not supported with row-level security", {
      hint: "Load these rows with INSERT.",
    });
  }
  return {
    table,
    columns,
    format: new CopyFormat(
      statement.options,
      columns.map((i) => table.columns[i]!.name),
      "FROM",
      scope.backend.version,
    ),
  };
}

function rowFilter(
  scope: Scope<CommandContext>,
  table: Table,
  { where }: CopyFrom,
): (row: Row) => boolean {
  if (!where) return () => true;
  const { entry, slots } = tableEntry(scope, table);
  const kind = "COPY FROM WHERE condition";
  const inner = scope.with({ entries: [entry], standalone: kind, clause: `${kind}s` });
  const test = condition(inner, where, "WHERE");
  const generated = freeReferences(test).find(({ origin }) => table.columns[origin![1]]!.generated);
  if (generated) {
    throw new SqlError(
      "42P10",
      "generated columns are not supported in COPY FROM WHERE conditions",
      { detail: `The value of "${generated.name}" is computed from other columns.` },
    );
  }
  const evaluate = rowFunction(scope, slots, [test]);
  return (row) => evaluate(row)[0] === true;
}

function* chunksOfFile(file: AllowedFile): Generator<Buffer> {
  for (let at = 0; at < file.size; at += CHUNK_BYTES) yield file.read(at, CHUNK_BYTES);
}

/** The encoding of the data, or nothing for UTF-8. */
function encodingFor(
  backend: CatalogContext,
  { encoding, binary }: CopyFormat,
): Encoding | undefined {
  return encoding === undefined || binary ? backend.clientEncoding : encodingOf(encoding);
}

/** Decodes whole lines. No encoding has the byte of a line feed within a character. */
function* linesOf(encoding: Encoding | undefined, chunks: Chunks): Generator<string | undefined> {
  const decode = (parts: Buffer[]) => {
    const bytes = Buffer.concat(parts);
    return encoding?.toText(bytes) ?? decodeText(bytes);
  };

  let pending: Buffer[] = [];
  for (const chunk of chunks) {
    if (chunk === undefined) {
      yield;
      continue;
    }
    const end = chunk.lastIndexOf(LINE_FEED) + 1;
    if (end > 0) {
      yield decode([...pending, chunk.subarray(0, end)]);
      pending = [];
    }
    pending.push(chunk.subarray(end));
  }
  yield decode(pending);
}

const MAX_EXCERPT_LENGTH = 100;

function excerpt(text: string): string {
  return `"${text.slice(0, MAX_EXCERPT_LENGTH)}${text.length > MAX_EXCERPT_LENGTH ? "..." : ""}"`;
}

function readRecords(
  backend: CatalogContext,
  format: CopyFormat,
  data: string | Chunks,
): Iterable<(string | Uint8Array | null | undefined)[] | undefined> {
  if (format.binary) return readBinary(typeof data === "string" ? [Buffer.from(data)] : data);
  return format.read(
    typeof data === "string" ? [data] : linesOf(encodingFor(backend, format), data),
  );
}

const LINE_FEED = 0x0a;
const MAX_SHARED_VALUES = 3000;

/** While a column has few different values, each is parsed once, and the rows share it. */
function columnParser(
  backend: CommandContext,
  { type, typmod }: Field,
  isPassing: boolean,
): (text: string) => Value {
  const known = new Map<string, Value>();
  // A field is a slice of the whole input. Numbers, times and booleans keep none of their text.
  const keepsText = !inCategory(type, "numeric", "datetime", "timespan", "boolean") && !isPassing;
  if (type === int2 || type === int4 || type === int8) return (text) => type.parse(text, backend);
  const parse = (text: string) =>
    parseValue(backend, type, keepsText ? detach(text) : text, typmod);
  return (text) => {
    if (type.base || known.size === MAX_SHARED_VALUES) return parse(text);
    return known.get(text) ?? known.set(text, parse(text)).get(text)!;
  };
}

/** Counts the rows that ON_ERROR skips. */
class Rejections {
  #count = 0;

  constructor(readonly backend: CommandContext, readonly format: CopyFormat) {}

  /** Rethrows the error of a field unless its row may be skipped. */
  add(error: unknown, line: number, column: string, text: unknown): void {
    const { rejectLimit, verbosity } = this.format;
    if (rejectLimit === 0 || !(error instanceof SqlError) || !/^2[23]/.test(error.code)) {
      throw error;
    }
    if (verbosity === "verbose") {
      const shown = text === null ? "null input" : `"${text}"`;
      this.backend.notice(
        "NOTICE",
        "00000",
        `skipping row due to data type incompatibility at line ${line} for column "${column}": ${shown}`,
      );
    }
    if (++this.#count <= rejectLimit) return;
    throw new SqlError(
      "22P02",
      `skipped more than REJECT_LIMIT (${rejectLimit}) rows due to data type incompatibility`,
    );
  }

  report(): void {
    if (this.#count === 0 || this.format.verbosity === "silent") return;
    const rows = this.#count === 1 ? "row was" : "rows were";
    this.backend.notice(
      "NOTICE",
      "00000",
      `${this.#count} ${rows} skipped due to data type incompatibility`,
    );
  }
}

/** `input` is the client's data for COPY FROM STDIN. Rows are written as they arrive. */
export function* copyFrom(
  scope: Scope<CommandContext>,
  statement: CopyFrom,
  input: string | Uint8Array | CopyData | undefined,
): Task<Result> {
  const { backend } = scope;
  const target = copyTarget(scope, statement);
  const file = statement.file === undefined ? undefined : new AllowedFile(backend, statement.file);
  const data = file
    ? chunksOfFile(file)
    : input instanceof Uint8Array
    ? [Buffer.from(input.buffer, input.byteOffset, input.length)]
    : input;
  if (data === undefined) throw unsupported("COPY FROM STDIN outside the wire protocol");

  const progress = new CopyProgress(target.table.oid, file?.size);
  return yield* progress.during(backend, insertRecords(scope, statement, target, data, progress));
}

function* insertRecords(
  scope: Scope<CommandContext>,
  statement: CopyFrom,
  { table, columns, format }: CopyTarget,
  input: string | Chunks,
  progress: CopyProgress,
): Task<Result> {
  const { backend } = scope;
  if (typeof input === "string") progress.readBytes = Buffer.byteLength(input);
  const data = typeof input === "string" ? input : progress.countBytes(input);

  const fields = columns.map((i) => backend.catalog.field(table.columns[i]!));
  const defaults = rowFunction(
    scope,
    [],
    table.columns.map((_, i) => columns.includes(i) ? NULL : columnDefault(scope, table, i)),
  );
  const [writer, effects] = [rowWriter(backend, table), new Effects(backend)];
  effects.isDetached = !format.binary;
  const appender = writer instanceof TableWriter && writer.canAppend ? writer : undefined;
  const isWanted = rowFilter(scope, table, statement);
  let line = 0;
  let isReceiving = false;
  const ownDefaults = columns.map((i) =>
    lazy(() => {
      const { name, default: own, identity, type } = table.columns[i]!;
      const domain = backend.catalog.find(type);
      if (own || identity || domain?.kind === "domain" && domain.value.default) {
        return rowFunction(scope, [], [columnDefault(scope, table, i)]);
      }
      throw new SqlError("22P04", "unexpected default marker in COPY data", {
        detail: `There is no default for "${name}" to take.`,
      });
    })
  );
  const rejections = new Rejections(backend, format);
  // With a folder, rows keep only small chunks of the input alive, and only while they are in the cache.
  const isPassing = backend.database.pager !== undefined && input instanceof CopyData;
  const parsers = fields.map((field) => columnParser(backend, field, isPassing));
  backend.transaction.snapshot();
  yield* writer.triggers.beforeStatement("insert");
  try {
    for (const texts of readRecords(backend, format, data)) {
      if (texts === undefined) {
        isReceiving = true;
        yield* (input as CopyData).receive();
        isReceiving = false;
        continue;
      }
      if (++line === 1 && format.header) {
        format.checkHeader(texts);
        continue;
      }
      if ((backend.scheduler.fuel -= 8) < 0) yield* backend.scheduler.pause();
      if (texts.length > Math.max(1, fields.length)) {
        throw new SqlError("22P04", "extra data after last expected column");
      }
      if (texts.length < fields.length) {
        throw new SqlError("22P04", `missing data for column "${fields[texts.length]!.name}"`);
      }
      const values = defaults([]);
      let at = 0;
      try {
        for (; at < fields.length; at++) {
          const text = texts[at];
          const { type, typmod } = fields[at]!;
          if (typeof text === "string") values[columns[at]!] = parsers[at]!(text);
          else if (text === undefined) values[columns[at]!] = ownDefaults[at]!()([])[0]!;
          else values[columns[at]!] = decodeValue(backend, type, text, true, typmod);
        }
      } catch (error) {
        if (error instanceof SqlError) {
          const text = texts[at];
          const shown = format.binary
            ? ""
            : `: ${typeof text === "string" ? excerpt(text) : "null input"}`;
          error.fields.where ??= `COPY ${table.name}, line ${line}, column ${
            fields[at]!.name
          }${shown}`;
        }
        rejections.add(error, line, fields[at]!.name, texts[at]);
        progress.skippedRows++;
        continue;
      }
      if (!isWanted(values)) {
        progress.excludedRows++;
        continue;
      }
      if (appender) {
        appender.append(effects, values);
        progress.insertedRows++;
        continue;
      }
      const row = yield* writer.prepareInsert(values);
      if (row && (yield* writer.insert(effects, row))) progress.insertedRows++;
    }
  } catch (error) {
    if (error instanceof SqlError && isReceiving) {
      error.fields.where ??= `COPY ${table.name}, line ${line + 1}`;
    } else if (error instanceof SqlError) {
      // PostgreSQL checks keys for a batch of rows, when it no longer has their text.
      const hasText = !format.binary && line > 0 && !/^23(?:505|P01)/.test(error.code);
      const shown = hasText ? `: ${excerpt(format.latestRecord)}` : "";
      error.fields.where ??= `COPY ${table.name}, line ${line}${shown}`;
    }
    throw error;
  }
  if (input instanceof CopyData) yield* input.receiveRest();
  rejections.report();
  writer.triggers.afterStatement(effects, "insert");
  yield* effects.finish();
  return { command: "COPY", count: progress.insertedRows, rows: [] };
}

/** Only a relation with rows of its own can be copied by name. */
function refuseUncopyable(relation: CatalogObject, version: number): void {
  const { kind, name } = relation;
  if (kind === "sequence") throw new SqlError("42809", `cannot copy from sequence "${name}"`);
  if (!isTable(relation)) return;
  if (kind === "materialized view" && version >= 18) {
    if (!relation.unpopulated) return;
    throw new SqlError("0A000", `cannot copy from unpopulated materialized view "${name}"`, {
      hint: "Fill it with REFRESH MATERIALIZED VIEW.",
    });
  }

  const qualifier = relation.foreign ? "foreign " : relation.partitionKey ? "partitioned " : "";
  if (kind === "composite" || (kind === "table" && qualifier === "")) return;
  throw new SqlError("42809", `cannot copy from ${qualifier}${kind} "${name}"`, {
    hint: "Copy a query instead: COPY (SELECT ...) TO.",
  });
}

export function* copyTo(
  scope: Scope<CommandContext>,
  { query, table: name, columns, options }: Of<Statement, "copyTo">,
): Task<Result> {
  const table = name && scope.relation(name);
  if (table) refuseUncopyable(table, scope.backend.version);
  if (table?.kind === "table") {
    query = tableQuery(
      { ...name!, only: true },
      copiedColumns(table, columns).map((i) => table.columns[i]!.name),
    );
  }
  if ("table" in query && !query.returning) {
    throw new SqlError("0A000", "COPY query must have a RETURNING clause");
  }
  const compiled = compileQuery(scope, query);
  const { fields } = compiled;
  const names = fields.map((field) => field.name);
  const format = new CopyFormat(options, names, "TO", scope.backend.version);
  const line = (row: Row) =>
    format.write(
      row.map((value, i) => value === null ? null : fields[i]!.type.format(value, scope.backend)),
    );
  const header = format.header ? format.write(names, []) : undefined;
  const more = compiled.open();
  // The client learns that the COPY has started before a row can fail.
  const rows = compiled.isStreamable ? [] : yield* more.fetch(Infinity);
  return {
    command: "COPY",
    count: rows.length,
    rows,
    more,
    copy: {
      fields,
      binary: format.binary,
      encoding: encodingFor(scope.backend, format),
      header,
      line,
    },
  };
}

/** The rows of tables, as the data of a `COPY` or as `INSERT` statements. */
import { Buffer } from "node:buffer";
import { quoteText } from "../../../../orm/internal.ts";
import { PostgresError } from "../../../../orm/postgres/mod.ts";
import { Pipe } from "../../_io.ts";
import { encode } from "../../_text.ts";
import type { Row } from "../../postgres/connection.ts";
import { joined } from "../sql_text.ts";
import { BATCH_BYTES, batched, type Chunks } from "../streams.ts";
import type { Column } from "./columns.ts";
import type { DumpObject } from "./objects.ts";
import { belongingTo, lineOf, type Relation, type Relations } from "./relations.ts";
import type { Source } from "./source.ts";

/** The characters that `COPY` writes as a backslash and a letter. */
const ESCAPES: Readonly<Record<string, string>> = {
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};
const TYPE_IDS = { boolean: 16, bits: [1560, 1562], numbers: [20, 21, 23, 26, 700, 701, 1700] };
/** Without quotes, `-0` would lose its sign. */
const PLAIN_NUMBER = /^(?!-0$)-?\d[\d.e+-]*$/;

export interface DataOptions {
  /** Set if the rows are written as `INSERT` statements. */
  readonly inserts?: {
    readonly rowsPerStatement: number;
    readonly namesColumns: boolean;
    readonly ignoresConflicts: boolean;
  } | undefined;
  /** Whether the rows of partitions are restored into their topmost table. */
  readonly usesRoots: boolean;
}

/** The rows that are dumped, and the table into which they are restored. */
interface Transfer {
  readonly table: Relation;
  /** `WHERE …`, or nothing. */
  readonly condition: string;
  readonly into: string;
  readonly columns: readonly Column[];
}

function namesOf(source: Source, columns: readonly Column[]): string {
  return columns.map(({ name }) => source.quote(name)).join(", ");
}

function columnList(source: Source, columns: readonly Column[]): string {
  return columns.length === 0 ? "" : `(${namesOf(source, columns)})`;
}

function queryOf(source: Source, { table, columns, condition }: Transfer): string {
  return `SELECT ${namesOf(source, columns)} FROM ONLY ${table.qualified} ${condition}`;
}

async function copyInto(source: Source, sql: string, pipe: Pipe): Promise<void> {
  const held: Uint8Array[] = [];
  let sizeBytes = 0;
  const flush = () => {
    sizeBytes = 0;
    return pipe.output.write(Buffer.concat(held.splice(0)));
  };

  const error = await source.connection.query(sql, {
    copyOut(row) {
      held.push(row);
      sizeBytes += row.length;
      return sizeBytes < BATCH_BYTES ? undefined : flush();
    },
  });
  if (error !== undefined) throw new PostgresError(error);
  await flush();
}

/** Yields the rows in the text format of `COPY`. */
async function* copiedRows(source: Source, transfer: Transfer): Chunks {
  const { table, columns, condition } = transfer;
  const from = condition === ""
    ? `${table.qualified} ${columnList(source, columns)}`
    : `(${queryOf(source, transfer)})`;
  const pipe = new Pipe();
  const copying = copyInto(source, `COPY ${from} TO stdout`, pipe).finally(() => pipe.close());
  const ended = copying.catch(() => {});

  try {
    for (let chunk; (chunk = await pipe.input.read());) yield chunk;
    await copying;
  } finally {
    pipe.close();
    await ended;
  }
}

async function* copyData(source: Source, transfer: Transfer): Chunks {
  yield* copiedRows(source, transfer);
  yield encode("\\.\n\n\n");
}

function decodeField(field: string): string | null {
  if (field === "\\N") return null;
  return field.replace(/\\(.)/g, (_, character) => ESCAPES[character] ?? character);
}

async function* decodeRows(chunks: Chunks): AsyncIterable<Row> {
  // A byte order mark at the start belongs to the first value.
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  let unfinished = "";
  for await (const chunk of chunks) {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop()!;
    for (const line of lines) yield line.split("\t").map(decodeField);
  }
}

function literalOf(value: string | null, typeId: number): string {
  if (value === null) return "NULL";
  if (typeId === TYPE_IDS.boolean) return String(value === "t");
  if (TYPE_IDS.numbers.includes(typeId) && PLAIN_NUMBER.test(value)) return value;
  return `${TYPE_IDS.bits.includes(typeId) ? "B" : ""}${quoteText(value)}`;
}

/** Yields each row as literals. */
async function* literalRows(source: Source, transfer: Transfer): AsyncIterable<string[]> {
  // A result has the base types of domains, which the catalogs give only step by step.
  const query = queryOf(source, { ...transfer, condition: "LIMIT 0" });
  const { columns = [] } = await source.connection.select(query);
  for await (const row of decodeRows(copiedRows(source, transfer))) {
    yield columns.map(({ typeId }, at) => literalOf(row[at] ?? null, typeId));
  }
}

async function* insertStatements(
  source: Source,
  transfer: Transfer,
  { rowsPerStatement, namesColumns, ignoresConflicts }: NonNullable<DataOptions["inserts"]>,
): AsyncIterable<string> {
  const { table, into, columns } = transfer;
  const end = `${ignoresConflicts ? " ON CONFLICT DO NOTHING" : ""};\n`;
  const start = joined(" ", [
    `INSERT INTO ${into}`,
    namesColumns && columnList(source, columns),
    columns.some(({ identity }) => identity === "a") && "OVERRIDING SYSTEM VALUE",
    "VALUES",
  ]);
  const gap = rowsPerStatement > 1 ? "\n\t" : " ";

  let count = 0;
  for await (const literals of literalRows(source, transfer)) {
    if (columns.length === 0) {
      yield `INSERT INTO ${into} DEFAULT VALUES${end}`;
      continue;
    }

    // Without their names, every column needs its place in the list.
    const values = namesColumns
      ? literals
      : table.columns.map(({ generated }) => generated ? "DEFAULT" : literals.shift());
    yield `${count === 0 ? start : ","}${gap}(${values.join(", ")})`;
    count = (count + 1) % rowsPerStatement;
    if (count === 0) yield end;
  }
  yield `${count > 0 ? end : ""}\n\n`;
}

/** The hash of an enum's label differs between databases, so its row may belong to another partition. */
async function readHashedEnums(source: Source): Promise<Set<string>> {
  const rows = await source.select<{ oid: string }>(
    `SELECT partrelid AS oid FROM pg_partitioned_table WHERE partstrat = 'h' AND EXISTS (
      SELECT FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
        WHERE attrelid = partrelid AND attnum::text = ANY (string_to_array(partattrs::text, ' '))
          AND t.typcategory = 'E')`,
  );
  return new Set(rows.map(({ oid }) => oid));
}

/** @param conditions Those of the tables of extensions whose rows are dumped, by their OIDs. */
export async function readTableData(
  source: Source,
  relations: Relations,
  conditions: ReadonlyMap<string, string>,
  { inserts, usesRoots }: DataOptions,
): Promise<DumpObject[]> {
  const hashedEnums = await readHashedEnums(source);
  return [...relations.values()].filter(({ kind }) => kind === "r").map((table) => {
    const line = table.bound === null ? [table] : lineOf(table, "parents");
    const goesToRoot = usesRoots || line.some(({ oid }) => hashedEnums.has(oid));
    const into = (goesToRoot ? line.at(-1)! : table).qualified;
    const columns = table.columns.filter(({ generated }) => !generated);
    const transfer = { table, into, columns, condition: conditions.get(table.oid) ?? "" };

    const object = { ...belongingTo(table), type: "TABLE DATA", create: "" } as const;
    if (inserts === undefined) {
      const copy = `COPY ${into} ${columnList(source, columns)} FROM stdin;\n`;
      return { ...object, copy, rows: () => copyData(source, transfer) };
    }

    // The columns of another table, or of a child once it is restored, may have another order.
    const isChild = table.bound === null && table.parents.length > 0;
    const namesColumns = inserts.namesColumns || into !== table.qualified || isChild;
    const options = { ...inserts, namesColumns };
    return { ...object, rows: () => batched(insertStatements(source, transfer, options)) };
  });
}

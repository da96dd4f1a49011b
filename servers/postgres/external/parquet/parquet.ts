// Parquet files as tables (parquet-format, parquet.thrift). A scan reads only the chunks of its columns,
// and only in the row groups whose statistics admit its filters.
import { assignValue } from "../../analyzer/coercion.ts";
import type { Row } from "../../plan/rows.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import * as t from "../../types/mod.ts";
import { AllowedFile } from "../allowed_file.ts";
import { requireName } from "../columns.ts";
import {
  canPass,
  type FileFormat,
  type Filter,
  ordersAlike,
  type Request,
  type Scan,
} from "../source.ts";
import { columnReader } from "./assembly.ts";
import { ByteReader, damaged } from "./bytes.ts";
import { ColumnChunk } from "./column_chunk.ts";
import { BYTE_ARRAY, INT96, plain } from "./encodings.ts";
import { type Leaf, readSchema, type SchemaNode, typeOfColumn } from "./schema.ts";
import { readStruct, type Struct } from "./thrift.ts";

const FILE = { schema: 2, rowGroups: 4, encryption: 8 };
const GROUP = { chunks: 1, rows: 3 };
const CHUNK = { path: 1, metadata: 3 };
const STATISTICS = { id: 12, nulls: 3, greatest: 5, least: 6 };
const TRAILER_BYTES = 8;
/** About how much larger metadata is in memory. */
const METADATA_GROWTH = 16;

function readFooter(file: AllowedFile): Struct {
  const end = Math.max(0, file.size - TRAILER_BYTES);
  const trailer = file.read(end);
  const magic = trailer.toString("latin1", 4);
  if (magic === "PARE") throw unsupported("an encrypted Parquet file");
  if (magic !== "PAR1") throw damaged(`"${file.name}" does not end with PAR1`);
  const size = trailer.readUInt32LE();
  if (size > end) throw damaged("its metadata is cut short");
  file.backend.checkMemory(size * METADATA_GROWTH);
  const footer = readStruct(new ByteReader(file.read(end - size, size)));
  if (footer.fields[FILE.encryption]) throw unsupported("an encrypted Parquet file");
  return footer;
}

function metadataOf(group: Struct, leaf: Leaf): Struct {
  const chunk = group.list(GROUP.chunks)[leaf.index];
  if (!chunk) throw damaged("a row group lacks a column");
  if (chunk.bytes(CHUNK.path)?.length) throw unsupported("a Parquet column in another file");
  return chunk.struct(CHUNK.metadata);
}

class ParquetFile {
  readonly columns: SchemaNode[];
  readonly #file: AllowedFile;
  readonly #groups: Struct[];
  readonly #declared: readonly t.Field[];

  constructor(request: Pick<Request, "backend" | "options"> & Partial<Request>) {
    const { backend, options, declared = [] } = request;
    this.#declared = declared;
    this.#file = new AllowedFile(backend, options.filename!);
    const footer = readFooter(this.#file);
    this.columns = readSchema(footer.list(FILE.schema));
    this.#groups = footer.list(FILE.rowGroups);
  }

  column({ name }: t.Field): SchemaNode {
    const names = this.columns.map((column) => column.name);
    return this.columns[requireName(names, name, this.#file.name, this.#declared)]!;
  }

  *rows(columns: SchemaNode[], filters: readonly Filter[]): Generator<Row> {
    const file = this.#file;
    for (const group of this.#groups) {
      if (!filters.every((filter) => this.#admits(group, filter))) continue;
      const open = (leaf: Leaf) => new ColumnChunk(file, leaf, metadataOf(group, leaf));
      const reads = columns.map((column) => columnReader(file.backend, column, open));
      for (let left = group.number(GROUP.rows); left > 0; left--) yield reads.map((read) => read());
    }
  }

  #admits(group: Struct, filter: Filter): boolean {
    const { field } = filter;
    const { shape, isRepeated, leaves } = this.column(field);
    if (shape !== "leaf" || isRepeated) return true;
    const leaf = leaves[0]!;
    const { type, physical } = leaf;
    const statistics = metadataOf(group, leaf).struct(STATISTICS.id);
    if (statistics.number(STATISTICS.nulls, -1) === group.number(GROUP.rows)) return false;
    const isOrdered = physical !== INT96 && type !== t.jsonb && type !== t.interval;
    if (!isOrdered || !ordersAlike(type, field.type)) return true;
    const [least, greatest] = [STATISTICS.least, STATISTICS.greatest].map((id) =>
      this.#bound(statistics, id, leaf, field)
    );
    if (least === undefined || greatest === undefined || canPass(filter, least, greatest)) {
      return true;
    }
    // Statistics leave out NaN, which SQL sorts above all numbers.
    return (type === t.float4 || type === t.float8) && canPass(filter, NaN);
  }

  #bound(statistics: Struct, id: number, leaf: Leaf, field: t.Field): t.Value | undefined {
    const [bytes, { backend }] = [statistics.bytes(id), this.#file];
    if (!bytes) return undefined;
    try {
      const value = leaf.convert(
        leaf.physical === BYTE_ARRAY ? bytes : plain(bytes, leaf)(),
        backend,
      );
      return Number.isNaN(value) ? undefined : assignValue(backend, value, leaf.type, field);
    } catch (error) {
      // A writer may shorten a bound to something that is not a value.
      if (!(error instanceof SqlError)) throw error;
    }
  }
}

export const parquet: FileFormat = {
  extensions: [".parquet"],
  options: [],
  describe: (request) =>
    new ParquetFile(request).columns.map((column) => [column.name, typeOfColumn(column).sqlName]),
  scan(request): Scan<Row> {
    const { backend, fields, filters } = request;
    const file = new ParquetFile(request);
    const columns = fields.map((field) => file.column(field));
    const types = columns.map(typeOfColumn);
    return {
      records: file.rows(columns, filters),
      value: (row, i) => assignValue(backend, row[i]!, types[i]!, fields[i]!),
    };
  },
};

/**
 * The `index` file of a block, version 2, as in Prometheus' `tsdb/docs/format/index.md`.
 *
 * ```
 * magic, version | symbols, sorted | series, sorted, each at a multiple of 16 bytes |
 * postings: the series of each label | the offsets of the postings | table of contents
 * ```
 *
 * A series' number is its offset divided by 16. The empty label has all series.
 */
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { compareText } from "../../../_internal/go_text.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { checkHeap, type LabelList, TimeSeriesError } from "../../series/internal.ts";
import { type FieldReader, FieldWriter } from "./_binary.ts";
import type { FileCache } from "./_files.ts";
import type { PostingsIndex } from "./_postings.ts";

const MAGIC = 0xbaaa_d700, VERSION = 2;
const CONTENTS_BYTES = 6 * 8;

export interface IndexedSeries {
  readonly labels: LabelList;
  /** For each chunk its first time, its last time and its place. */
  readonly chunks: readonly number[];
}

export async function writeIndex(file: StorageFile, all: readonly IndexedSeries[]): Promise<void> {
  const out = new FieldWriter(1 << 16), entry = new FieldWriter();
  let written = 0;
  const offset = () => written + out.length;
  const align = (bytes: number) => out.append(new Uint8Array((bytes - offset() % bytes) % bytes));
  const flush = () => {
    file.append(out.view());
    written += out.length;
    out.clear();
  };
  const texts = new Set([""]);
  for (const { labels } of all) for (const text of labels) texts.add(text);
  const sorted = [...texts].sort(compareText),
    symbols = new Map(sorted.map((text, i) => [text, i]));
  out.u32(MAGIC);
  out.byte(VERSION);
  out.section(() => {
    out.u32(sorted.length);
    for (const text of sorted) out.string(text);
  });
  const seriesAt = offset(), postings = new Map<number, Map<number, number[]>>();
  const post = (name: number, value: number, id: number) => {
    const values = postings.get(name) ?? postings.set(name, new Map()).get(name)!;
    (values.get(value) ?? values.set(value, []).get(value)!).push(id);
  };
  for (const { labels, chunks } of all) {
    align(16);
    const ids = labels.map((text) => symbols.get(text)!);
    for (let i = -2; i < ids.length; i += 2) post(ids[i] ?? 0, ids[i + 1] ?? 0, offset() / 16);
    writeSeries(entry, ids, chunks);
    out.prefixed(entry.view());
    out.checksum(out.length - entry.length);
    if (out.length > 1 << 16) flush();
    await turnIfDue(4);
  }
  align(4);
  const postingsAt = offset(),
    table = new FieldWriter(),
    byKey = <Item>([a]: [number, Item], [b]: [number, Item]) => a - b;
  let entries = 0;
  for (const [name, values] of [...postings].sort(byKey)) {
    for (const [value, ids] of [...values].sort(byKey)) {
      entries++;
      table.byte(2);
      table.string(sorted[name]!);
      table.string(sorted[value]!);
      table.varint(offset());
      out.section(() => {
        out.u32(ids.length);
        for (const id of ids) out.u32(id);
      });
      if (out.length > 1 << 16) flush();
    }
    await turnIfDue(values.size);
  }
  // Prometheus no longer reads the label indexes, so their table is empty.
  const labelTableAt = offset();
  out.section(() => out.u32(0));
  const tableAt = offset();
  out.section(() => {
    out.u32(entries);
    out.append(table.view());
  });
  for (const at of [5, seriesAt, postingsAt, labelTableAt, postingsAt, tableAt]) out.i64(at);
  out.checksum(out.length - CONTENTS_BYTES);
  flush();
}

function writeSeries(
  out: FieldWriter,
  symbols: readonly number[],
  chunks: readonly number[],
): void {
  out.clear();
  out.varint(symbols.length / 2);
  for (const symbol of symbols) out.varint(symbol);
  out.varint(chunks.length / 3);
  for (let i = 0; i < chunks.length; i += 3) {
    if (i === 0) out.signed(chunks[0]!);
    else out.varint(chunks[i]! - chunks[i - 2]!);
    out.varint(chunks[i + 1]! - chunks[i]!);
    if (i === 0) out.varint(chunks[2]!);
    else out.signed(chunks[i + 2]! - chunks[i - 1]!);
  }
}

/** Holds the symbols and the offsets of the postings. Series and postings are read when they are needed. */
const USUAL_SYMBOL_LENGTH = 64;

export class IndexReader implements PostingsIndex {
  readonly #cache: FileCache;
  readonly #path: string;
  readonly #symbols: string[] = [];
  #symbolsLength = 0;
  readonly #labels = new Map<string, { values: string[]; offsets: number[] }>();

  constructor(cache: FileCache, path: string) {
    this.#cache = cache;
    this.#path = path;
    const header = cache.read(path, 0, 5);
    if (header.u32() !== MAGIC) header.fail("it is not an index");
    if (header.byte() !== VERSION) {
      throw new TimeSeriesError(
        "unsupported",
        `Cannot read ${path}: only indexes of version ${VERSION} are supported`,
      );
    }
    const contents = cache.read(
      path,
      Math.max(0, cache.sizeOf(path) - CONTENTS_BYTES - 4),
      Infinity,
    ).checked(CONTENTS_BYTES);
    const places = Array.from({ length: 6 }, () => contents.i64());
    const symbols = cache.record(path, places[0]!, false);
    for (let count = symbols.u32(); count > 0; count--) {
      const symbol = symbols.string();
      checkHeap(2 * symbol.length);
      this.#symbols.push(symbol);
      this.#symbolsLength += symbol.length;
    }
    const table = cache.record(path, places[5]!, false);
    for (let count = table.u32(); count > 0; count--) {
      table.varint();
      const name = table.string();
      const label = this.#labels.get(name) ??
        this.#labels.set(name, { values: [], offsets: [] }).get(name)!;
      const value = table.string();
      checkHeap(2 * value.length);
      label.values.push(value);
      label.offsets.push(table.varint());
    }
  }

  /** The number of strings that it holds. A long one counts as several. */
  get size(): number {
    return this.#symbols.length + Math.floor(this.#symbolsLength / USUAL_SYMBOL_LENGTH);
  }

  names(): string[] {
    return [...this.#labels.keys()].filter((name) => name !== "");
  }

  values(name: string, prefix = ""): string[] {
    const values = this.#labels.get(name)?.values ?? [], from = lowerBound(values, prefix);
    let to = from;
    while (values[to]?.startsWith(prefix)) to++;
    return values.slice(from, to);
  }

  #offsetOf(name: string, value: string): number | undefined {
    const { values = [], offsets = [] } = this.#labels.get(name) ?? {},
      at = lowerBound(values, value);
    return values[at] === value ? offsets[at] : undefined;
  }

  count(name: string, value: string): number {
    const offset = this.#offsetOf(name, value);
    if (offset === undefined) return 0;
    const input = this.#cache.read(this.#path, offset, 8),
      length = input.u32(),
      count = input.u32();
    return length === 4 * count + 4 ? count : input.fail("a list of series has the wrong length");
  }

  postings(name: string, value: string): number[] {
    const offset = this.#offsetOf(name, value), ids: number[] = [];
    if (offset === undefined) return ids;
    const input = this.#cache.record(this.#path, offset, false);
    for (let count = input.u32(); count > 0; count--) ids.push(input.u32());
    return ids;
  }

  /** Reads all lists and series, and throws for the first that is damaged. */
  verify(): void {
    for (const [name, { values }] of this.#labels) {
      for (const value of values) this.postings(name, value);
    }
    for (const id of this.all()) this.series(id);
  }

  all(): number[] {
    return this.postings("", "");
  }

  series(id: number): IndexedSeries {
    const input: FieldReader = this.#cache.record(this.#path, 16 * id, true),
      labels: string[] = [],
      chunks: number[] = [];
    for (let count = 2 * input.varint(); count > 0; count--) {
      labels.push(this.#symbols[input.varint()] ?? input.fail("a symbol is unknown"));
    }
    for (let i = 0, count = input.varint(), timeMs = 0, place = 0; i < count; i++) {
      const minMs = timeMs + (i === 0 ? input.signed() : input.varint());
      timeMs = minMs + input.varint();
      chunks.push(minMs, timeMs, place += i === 0 ? input.varint() : input.signed());
    }
    return { labels, chunks };
  }
}

function lowerBound(sorted: readonly string[], text: string): number {
  return partitionPoint(0, sorted.length, (at) => compareText(sorted[at]!, text) < 0);
}

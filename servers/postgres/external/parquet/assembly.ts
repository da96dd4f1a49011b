// Builds the values of a column from the levels of its leaves (Melnik et al., "Dremel", 2010).
import { Decimal } from "../../types/decimal.ts";
import { formatJsonb, JSON_NULL, type Jsonb, jsonbObject, parseJsonb } from "../../types/json.ts";
import * as t from "../../types/mod.ts";
import type { ExternalContext } from "../context.ts";
import type { ColumnChunk } from "./column_chunk.ts";
import { type Leaf, type SchemaNode, typeOfColumn } from "./schema.ts";

const ITEM_BYTES = 32;

type Read = () => t.Value;

function toJsonb(backend: ExternalContext, type: t.Type, value: t.Value): t.Value {
  if (value === null || type === t.bool || type === t.jsonb) return value;
  if (type === t.text) return value;
  if (type === t.int4 || type === t.int8) return new Decimal(value as number);
  const text = backend.settings.withDefaults(() => type.format(value, backend));
  return type.category === "N" && /\d$/.test(text) ? parseJsonb(text) : text;
}

function mapOf(pairs: Map<string, Jsonb>[], [key, value]: SchemaNode[]): Jsonb {
  return jsonbObject(pairs.map((pair) => {
    const name = pair.get(key!.name)!;
    return [typeof name === "string" ? name : formatJsonb(name), pair.get(value!.name)!];
  }));
}

class Assembler {
  /** The items of lists in the current value. */
  items = 0;

  constructor(
    readonly backend: ExternalContext,
    readonly chunks: Map<Leaf, ColumnChunk>,
    readonly asJson: boolean,
  ) {}

  field(node: SchemaNode): Read {
    const chunks = node.leaves.map((leaf) => this.chunks.get(leaf)!);
    const [first, read] = [chunks[0]!, this.#instance(node)];
    return () => {
      if (first.definition >= node.definition) {
        return node.isRepeated ? this.#list(node, first, read) : read();
      }
      for (const chunk of chunks) chunk.take();
      return node.isRepeated ? [] : null;
    };
  }

  #list(node: SchemaNode, chunk: ColumnChunk, read: Read): t.Value[] {
    const items = [];
    do {
      this.backend.checkMemory(++this.items * ITEM_BYTES);
      items.push(read() ?? (this.asJson ? JSON_NULL : null));
    } while (chunk.repetition === node.repetition);
    return items;
  }

  #instance({ shape, children, leaves: [leaf] }: SchemaNode): Read {
    const reads = children.map((child) => this.field(child));
    const chunk = this.chunks.get(leaf!)!;
    switch (shape) {
      case "leaf":
        return this.asJson
          ? () => toJsonb(this.backend, leaf!.type, chunk.take())
          : () => chunk.take();
      case "wrapper":
        return reads[0]!;
      case "map":
        return () => mapOf(reads[0]!() as Map<string, Jsonb>[], children[0]!.children);
      case "struct":
        return () =>
          jsonbObject(children.map(({ name }, i) => [name, reads[i]!() as Jsonb ?? JSON_NULL]));
    }
  }
}

/** Returns a function that reads the column's value in the next row. */
export function columnReader(
  backend: ExternalContext,
  column: SchemaNode,
  open: (leaf: Leaf) => ColumnChunk,
): Read {
  const type = typeOfColumn(column);
  const chunks = new Map(column.leaves.map((leaf) => [leaf, open(leaf)]));
  const assembler = new Assembler(backend, chunks, type === t.jsonb);
  const read = assembler.field(column);
  return () => {
    assembler.items = 0;
    const value = read();
    return type.element && value ? new t.SqlArray(value as t.Value[]) : value;
  };
}

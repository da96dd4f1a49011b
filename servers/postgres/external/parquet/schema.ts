import * as t from "../../types/mod.ts";
import { damaged } from "./bytes.ts";
import { annotationOf, type Primitive, primitiveOf } from "./logical_types.ts";
import type { Struct } from "./thrift.ts";

const ELEMENT = { repetition: 3, name: 4, children: 5 };
const REQUIRED = 0, REPEATED = 2;
const MAX_DEPTH = 100;

/** The numbers of fields on the path to a field, itself included, that may be absent and that repeat. */
interface Levels {
  definition: number;
  repetition: number;
}

/** A field that holds values, with the index of its chunk in each row group. */
export type Leaf = Levels & Primitive & { index: number };

export interface SchemaNode extends Levels {
  name: string;
  isRepeated: boolean;
  /** A wrapper is one of the groups around the element of a list, and has the value of its child. */
  shape: "leaf" | "wrapper" | "map" | "struct";
  children: SchemaNode[];
  leaves: Leaf[];
}

function shapeOf(kind: string, name: string, [child, other]: SchemaNode[]): SchemaNode["shape"] {
  if (!child) return "leaf";
  if (other || !child.isRepeated) return "struct";
  if (kind === "map" && child.children.length === 2) return "map";
  if (kind !== "list") return "struct";
  // Older writers repeat the element itself, and mark a struct of one field by these names.
  const isElement = child.children.length !== 1 || child.children[0]!.isRepeated ||
    ["array", `${name}_tuple`].includes(child.name);
  if (!isElement) child.shape = "wrapper";
  return "wrapper";
}

/** The columns of a file, from its schema elements in depth-first order. */
export function readSchema(elements: Struct[]): SchemaNode[] {
  const leaves: Leaf[] = [];
  let next = 0;
  const read = (parent: Levels, depth: number): SchemaNode => {
    const element = elements[next++];
    if (!element || depth > MAX_DEPTH) throw damaged("its schema is incomplete or too deep");
    const mode = depth === 0 ? REQUIRED : element.number(ELEMENT.repetition);
    const levels = {
      definition: parent.definition + Number(mode !== REQUIRED),
      repetition: parent.repetition + Number(mode === REPEATED),
    };
    const [name, index] = [String(element.bytes(ELEMENT.name) ?? ""), leaves.length];
    const children = [];
    while (children.length < element.number(ELEMENT.children, 0)) {
      children.push(read(levels, depth + 1));
    }
    if (children.length === 0) leaves.push({ ...levels, ...primitiveOf(element), index });
    const shape = shapeOf(annotationOf(element).kind, name, children);
    return {
      ...levels,
      name,
      isRepeated: mode === REPEATED,
      shape,
      children,
      leaves: leaves.slice(index),
    };
  };
  return read({ definition: 0, repetition: 0 }, 0).children;
}

/** A list of primitive values is an array. Anything else that is nested is `jsonb`. */
export function typeOfColumn(column: SchemaNode): t.Type {
  let node = column;
  while (node.shape === "wrapper") node = node.children[0]!;
  if (node.shape !== "leaf" || node.repetition > 1) return t.jsonb;
  const { type } = node.leaves[0]!;
  return node.repetition === 0 ? type : t.arrayOf(type);
}

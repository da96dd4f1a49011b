/** Looks into the types of ArkType 2 and 3. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { FUNCTION, isSchema, type Library, type Parts } from "./_parts.ts";

/** Each kind of node has some of these members. */
interface Node extends StandardSchema {
  (value: unknown): unknown;
  internal?: Node;
  kind: string;
  /** Version 3 has the input as the first of `morphs` instead. */
  inner: { in?: Node };
  morphs: Node[];
  branches: Node[];
  resolution: Node;
  unit: unknown;
  structure?: {
    props: { key: string; kind: string; value: Node }[];
    index?: { signature: Node; value: Node }[];
    sequence?: { tuple: { kind: string; node: Node }[]; variadic?: Node };
  };
}

function structureOf(node: Node): Parts {
  switch (node.kind) {
    case "morph": {
      const stages = [...node.inner.in ? [node.inner.in] : [], ...node.morphs]
        .map((morph) => morph.kind === undefined ? FUNCTION : morph);
      const [input, ...later] = stages;
      return isSchema(input)
        ? { kind: "transform", input, stages: later }
        : { kind: "transform", stages };
    }
    case "union":
      if (node.branches.length === 0) return { kind: "never" };
      return { kind: "union", inner: node.branches };
    case "alias":
      return { kind: "all", inner: [node.resolution] };
    case "unit":
      return { kind: node.unit === undefined ? "never" : "literal" };
  }
  if (node.structure === undefined) return { kind: "other" };

  const { props, index = [], sequence } = node.structure;
  if (sequence !== undefined) {
    const first = sequence.tuple.filter(({ kind }) => kind !== "variadic" && kind !== "postfix");
    const items = first.map((item) => item.node);
    return { kind: "array", items, rest: sequence.variadic };
  }
  return {
    kind: "object",
    members: Object.fromEntries(props.map(({ key, value }) => [key, value])),
    signatures: index.map(({ signature, value }) => ({ key: signature, value })),
    isOptional: (name) => props.some(({ key, kind }) => key === name && kind === "optional"),
  };
}

/** ArkType's description. */
export const ARKTYPE: Library = {
  partsOf(schema) {
    const node = (schema as Node).internal ?? schema as Node;
    return structureOf(node);
  },
};

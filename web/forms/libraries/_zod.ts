/** Looks into the schemas of zod 4. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { FUNCTION, type Library, type Parts } from "./_parts.ts";

/** Each type of schema has some of these members. */
interface Definition {
  type: string;
  coerce?: boolean;
  checks?: { _zod: { def: { tx?(value: unknown): unknown } } }[];
  shape: Record<string, Node>;
  catchall?: Node;
  keyType: Node;
  valueType: Node;
  element: Node;
  items: Node[];
  rest: Node | null;
  options: Node[];
  left: Node;
  right: Node;
  in: Node;
  out: Node;
  innerType?: Node;
  transform?(value: unknown, context: object): unknown;
}

interface Node extends StandardSchema {
  readonly _zod: { def: Definition; innerType: Node; optin?: string };
  clone(definition: Definition): Node;
}

function structureOf(node: Node): Parts {
  const { def } = node._zod;

  // `trim()` and `overwrite()` are kept among the checks.
  const overwrites = (def.checks ?? []).flatMap(({ _zod }) => _zod.def.tx ?? []);
  if (overwrites.length > 0) {
    const input = node.clone({ ...def, checks: [] });
    return { kind: "transform", input, stages: [FUNCTION] };
  }
  if (def.coerce) return { kind: "fallback", inner: [node.clone({ ...def, coerce: false })] };

  const own = def.transform ? [FUNCTION] : [];
  switch (def.type) {
    case "object": {
      // The other members of a strict object are undeclared, as those of a plain object are.
      const hasCatchall = def.catchall !== undefined && def.catchall._zod.def.type !== "never";
      const signatures = hasCatchall ? [{ value: def.catchall }] : [];
      const isOptional = (name: string) => def.shape[name]!._zod.optin !== undefined;
      return { kind: "object", members: def.shape, signatures, isOptional };
    }
    case "record": {
      const signatures = [{ key: def.keyType, value: def.valueType }];
      return { kind: "object", members: {}, signatures };
    }
    case "array":
      return { kind: "array", items: [], rest: def.element };
    case "tuple":
      return { kind: "array", items: def.items, rest: def.rest ?? undefined };
    case "union":
      return { kind: "union", inner: def.options };
    case "intersection":
      return { kind: "all", inner: [def.left, def.right] };
    case "lazy":
      return { kind: "all", inner: [node._zod.innerType] };
    case "pipe":
      return { kind: "transform", input: def.in, stages: [...own, def.out] };
    case "transform":
    case "success":
      return { kind: "transform", input: def.innerType, stages: own };
    case "catch":
      return { kind: "fallback", inner: [def.innerType!] };
    case "literal":
    case "enum":
      return { kind: "literal" };
    case "never":
    case "undefined":
    case "void":
      return { kind: "never" };
    default:
      return def.innerType ? { kind: "all", inner: [def.innerType] } : { kind: "other" };
  }
}

/** zod's description. */
export const ZOD: Library = {
  partsOf(schema) {
    const node = schema as Node;
    // A schema of zod 3 may be a part of one of zod 4.
    return node._zod === undefined ? { kind: "other" } : structureOf(node);
  },
};

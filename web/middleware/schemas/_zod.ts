/** Looks into the schemas of zod 4. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import type { Library, Parts } from "./_parts.ts";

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
  meta?(): { writeOnly?: unknown } | undefined;
}

/** The schemas of `zod/mini` have no `meta()`. */
interface WithRegistry {
  __zod_globalRegistry?: { get(node: Node): { writeOnly?: unknown } | undefined };
}

function structureOf(node: Node): Parts {
  const { def } = node._zod;

  // `trim()` and `overwrite()` are kept among the checks.
  const overwrites = (def.checks ?? []).flatMap(({ _zod }) => _zod.def.tx ?? []);
  if (overwrites.length > 0) {
    const input = node.clone({ ...def, checks: [] });
    return {
      kind: "transform",
      input,
      stages: overwrites.map((run) => ({ run, keepsType: true })),
    };
  }
  if (def.coerce) return { kind: "fallback", inner: [node.clone({ ...def, coerce: false })] };

  const own = def.transform
    ? [{ run: (value: unknown) => def.transform!(value, { value, issues: [] }) }]
    : [];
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
  keepsUndeclared: false,
  partsOf(schema) {
    const node = schema as Node;
    // The registry of zod 4 throws for a schema of zod 3.
    if (node._zod === undefined) return { kind: "other" };

    const meta = node.meta?.() ?? (globalThis as WithRegistry).__zod_globalRegistry?.get(node);
    return { ...structureOf(node), isWriteOnly: meta?.writeOnly === true };
  },
};

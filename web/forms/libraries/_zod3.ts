/** Looks into the schemas of zod 3. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { FUNCTION, type Library, type Parts } from "./_parts.ts";

/** Each type of schema has some of these members. */
interface Definition {
  typeName: string;
  checks?: { kind: string }[];
  shape(): Record<string, Node>;
  catchall: Node;
  keyType: Node;
  valueType: Node;
  type: Node;
  items: Node[];
  rest: Node | null;
  options: Node[];
  left: Node;
  right: Node;
  getter(): Node;
  schema: Node;
  effect: { type: string };
  in: Node;
  out: Node;
  innerType?: Node;
}

interface Node extends StandardSchema {
  readonly _def: Definition;
}

/** The checks of a string that change it. */
const OVERWRITES = ["trim", "toLowerCase", "toUpperCase"];

function effectOf({ schema, effect }: Definition): Parts {
  if (effect.type === "refinement") return { kind: "all", inner: [schema] };

  return effect.type === "preprocess"
    ? { kind: "transform", stages: [FUNCTION, schema] }
    : { kind: "transform", input: schema, stages: [FUNCTION] };
}

function stringOf(node: Node): Parts {
  const { checks = [] } = node._def;
  if (!checks.some(({ kind }) => OVERWRITES.includes(kind))) return { kind: "other" };

  const input: Node = Reflect.construct(node.constructor, [{ ...node._def, checks: [] }]);
  return { kind: "transform", input, stages: [] };
}

/** The library's own `isOptional()` would run the transforms. */
function isOptionalInput({ _def: def }: Node): boolean {
  if (["ZodOptional", "ZodDefault", "ZodCatch"].includes(def.typeName)) return true;
  const inner = def.innerType ?? def.schema ?? def.in;
  return inner !== undefined && isOptionalInput(inner);
}

function partsOf(schema: StandardSchema): Parts {
  const def = (schema as Node)._def;
  switch (def?.typeName) {
    case "ZodObject": {
      const hasCatchall = def.catchall._def.typeName !== "ZodNever";
      const signatures = hasCatchall ? [{ value: def.catchall }] : [];
      const members = def.shape();
      const isOptional = (name: string) => isOptionalInput(members[name]!);
      return { kind: "object", members, signatures, isOptional };
    }
    case "ZodRecord": {
      const signatures = [{ key: def.keyType, value: def.valueType }];
      return { kind: "object", members: {}, signatures };
    }
    case "ZodArray":
      return { kind: "array", items: [], rest: def.type };
    case "ZodTuple":
      return { kind: "array", items: def.items, rest: def.rest ?? undefined };
    case "ZodUnion":
    case "ZodDiscriminatedUnion":
      return { kind: "union", inner: def.options };
    case "ZodIntersection":
      return { kind: "all", inner: [def.left, def.right] };
    case "ZodLazy":
      return { kind: "all", inner: [def.getter()] };
    case "ZodBranded":
      return { kind: "all", inner: [def.type] };
    case "ZodEffects":
      return effectOf(def);
    case "ZodPipeline":
      return { kind: "transform", input: def.in, stages: [def.out] };
    case "ZodString":
      return stringOf(schema as Node);
    case "ZodCatch":
      return { kind: "fallback", inner: [def.innerType!] };
    case "ZodLiteral":
    case "ZodEnum":
    case "ZodNativeEnum":
      return { kind: "literal" };
    default:
      return def?.innerType ? { kind: "all", inner: [def.innerType] } : { kind: "other" };
  }
}

/** zod 3's description. */
export const ZOD_3: Library = { partsOf };

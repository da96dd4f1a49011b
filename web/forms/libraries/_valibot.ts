/** Looks into the schemas of Valibot. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { FUNCTION, type Library, type Parts, type Stage } from "./_parts.ts";

/** A schema or an action. Each type has some of these members. */
interface Node extends StandardSchema {
  kind: string;
  type?: string;
  pipe?: [Node, ...Node[]];
  entries?: Record<string, Node>;
  rest?: Node;
  key: Node;
  value: Node;
  item: Node;
  items?: Node[];
  options: Node[];
  wrapped?: Node;
  fallback?: unknown;
  getter(input: undefined): Node;
}

/** Transformations that change only the type. */
const INERT = ["brand", "flavor", "readonly", "guard"];

/** The schemas of members that an object may lack. */
const OPTIONAL = ["optional", "exact_optional", "nullish"];

function stagesOf(step: Node): Stage[] {
  if (step.kind === "schema") return [step];
  return step.kind === "transformation" && !INERT.includes(step.type!) ? [FUNCTION] : [];
}

/** `toStandardJsonSchema()` hides its schema, but a conversion shows it last. */
function unwrap(wrapper: StandardSchema): Parts {
  const [input, output] = (["input", "output"] as const).map((side) => {
    let root: Node | undefined;
    const overrideSchema = ({ valibotSchema }: { valibotSchema: Node }) => {
      root = valibotSchema;
    };
    const libraryOptions = { errorMode: "ignore", overrideSchema };
    wrapper["~standard"].jsonSchema?.[side]({ target: "draft-2020-12", libraryOptions });
    return root;
  });

  if (input === undefined || output === undefined) return { kind: "other" };
  if (input !== output) return { kind: "transform", input, stages: [output] };

  return { kind: "all", inner: [input] };
}

function partsOf(schema: StandardSchema): Parts {
  const node = schema as Node;
  if (node.type === undefined) return unwrap(node);

  if (node.pipe !== undefined) {
    const [input, ...steps] = node.pipe;
    const stages = steps.flatMap(stagesOf);
    return stages.length > 0 || "fallback" in node
      ? { kind: "transform", input, stages }
      : { kind: "all", inner: [input] };
  }
  if ("fallback" in node) {
    const { fallback: _, ...input } = node;
    return { kind: "transform", input, stages: [] };
  }

  const { entries, items, rest, wrapped } = node;
  if (entries) {
    const isOptional = (name: string) => OPTIONAL.includes(entries[name]!.type!);
    return { kind: "object", members: entries, signatures: [{ value: rest }], isOptional };
  }
  if (items) return { kind: "array", items, rest };
  if (wrapped) return { kind: "all", inner: [wrapped] };
  switch (node.type) {
    case "record":
      return { kind: "object", members: {}, signatures: [{ key: node.key, value: node.value }] };
    case "array":
      return { kind: "array", items: [], rest: node.item };
    case "union":
    case "variant":
      return { kind: "union", inner: node.options };
    case "intersect":
      return { kind: "all", inner: node.options };
    case "lazy":
      return targetOf(node);
    case "literal":
    case "picklist":
    case "enum":
      return { kind: "literal" };
    case "never":
    case "undefined":
    case "void":
      return { kind: "never" };
    default:
      return { kind: "other" };
  }
}

function targetOf(lazy: Node): Parts {
  // A getter that looks at the value has no one schema, so only its validator knows the output.
  if (lazy.getter.length > 0) return { kind: "transform", stages: [] };

  const target = lazy.getter(undefined);
  return target instanceof Promise ? { kind: "other" } : { kind: "all", inner: [target] };
}

/** Valibot's description. */
export const VALIBOT: Library = {
  partsOf,
};

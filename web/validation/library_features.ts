/**
 * Tells whether a schema of zod 4 or Valibot has a codec or a `writeOnly` mark anywhere, which Standard
 * Schema does not say. It reads only the public properties of schemas, and never follows a value.
 */
import type { StandardSchema } from "../../_internal/standard_schema.ts";

interface Annotations {
  readonly writeOnly?: unknown;
}

/** A schema, or an action of Valibot. zod keeps the same kind of properties in `def`. */
interface Part {
  readonly def?: Part;
  readonly type?: string;
  readonly reverseTransform?: unknown;
  readonly metadata?: Annotations;
  readonly shape?: object;
  readonly entries?: object;
  getter?(): unknown;
  meta?(): Annotations | undefined;
}

/** zod shares its `globalRegistry` between its copies. A schema of `zod/mini` has no `meta()`. */
interface WithRegistry {
  readonly __zod_globalRegistry?: { get(schema: Part): Annotations | undefined };
}

/** The properties that hold a schema or a list of schemas, in either library. */
export const CHILDREN: readonly string[] = [
  ...["element", "item", "items", "rest", "catchall", "key", "keyType", "value", "valueType"],
  ...["options", "left", "right", "in", "out", "pipe", "innerType", "wrapped"],
];

/** The types of zod whose output has no `bigint`, bytes, collection or promise of its own. */
const PLAIN_TYPES = [
  ...["string", "number", "boolean", "null", "enum", "date"],
  ...["object", "array", "tuple", "record", "union", "optional", "nullable", "default"],
];

/** A recursive schema can make new parts without end. */
const MAX_PARTS = 20_000;

export interface LibraryFeatures {
  readonly hasCodec: boolean;
  /** Whether it has a transform of zod that cannot be reversed. */
  readonly hasOneWayTransform: boolean;
  /** Whether `JSON.stringify()` is known to write all of its output. */
  readonly isPlain: boolean;
  /** The parts that are marked `writeOnly`. */
  readonly marked: readonly object[];
}

function listParts(schema: object): Part[] {
  const parts = new Set<Part>([schema]);
  for (const part of parts) {
    if (parts.size > MAX_PARTS) break;

    const source = part.def ?? part;
    const children = [
      ...CHILDREN.flatMap((name) => Reflect.get(source, name)),
      ...Object.values(source.shape ?? source.entries ?? {}),
      // A getter that takes the value has no one schema.
      source.getter?.length === 0 ? source.getter() : undefined,
    ];
    for (const child of children) if (typeof child === "object" && child !== null) parts.add(child);
  }
  return [...parts];
}

function isMarked(part: Part): boolean {
  const registry = (globalThis as WithRegistry).__zod_globalRegistry;
  const annotations = part.def ? part.meta?.() ?? registry?.get(part) : part.metadata;
  return annotations?.writeOnly === true;
}

/** Throws what a lazy part throws whose target is not defined yet. */
export function findFeatures(schema: StandardSchema): LibraryFeatures {
  const { vendor } = schema["~standard"];
  const isReadable = vendor === "valibot" || vendor === "zod" && "def" in schema;
  const parts = isReadable ? listParts(schema) : [];
  return {
    hasCodec: parts.some(({ def }) => def?.reverseTransform !== undefined),
    hasOneWayTransform: parts.some(({ def }) => def?.type === "transform"),
    isPlain: isReadable && parts.every(({ def }) => PLAIN_TYPES.includes(def?.type ?? "")),
    marked: parts.filter(isMarked),
  };
}

/**
 * Tells whether a schema of zod 4 or Valibot has a codec, a `writeOnly` mark or an asynchronous step anywhere,
 * which Standard Schema does not say. It reads only the documented properties of schemas, and never follows a value.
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
  readonly checks?: readonly { readonly _zod: { readonly def: { readonly check: string } } }[];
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

/** The types and the checks of zod that never wait for a function of the program. */
const SYNCHRONOUS_TYPES = [...PLAIN_TYPES, "bigint", "literal", "any", "unknown", "never"];
const SYNCHRONOUS_CHECKS = [
  ...["less_than", "greater_than", "multiple_of", "number_format", "string_format"],
  ...["min_length", "max_length", "length_equals", "overwrite"],
];

/** A recursive schema can make new parts without end. */
const MAX_PARTS = 20_000;

export interface LibraryFeatures {
  readonly hasCodec: boolean;
  /** Whether it has a transform of zod that cannot be reversed. */
  readonly hasOneWayTransform: boolean;
  /** Whether `JSON.stringify()` is known to write all of its output. */
  readonly isPlain: boolean;
  /** Whether it is a schema of zod that is known to return its result at once. */
  readonly isSynchronous: boolean;
  /** Whether its output may have a `Date` where its input has a text. */
  readonly mayParseDates: boolean;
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

function isSynchronousPart({ def }: Part): boolean {
  if (!SYNCHRONOUS_TYPES.includes(def?.type ?? "")) return false;
  return (def!.checks ?? []).every((check) => SYNCHRONOUS_CHECKS.includes(check._zod.def.check));
}

/** Throws what a lazy part throws whose target is not defined yet. */
export function findFeatures(schema: StandardSchema): LibraryFeatures {
  const { vendor } = schema["~standard"];
  const isReadable = vendor === "valibot" || vendor === "zod" && "def" in schema;
  const parts = isReadable ? listParts(schema) : [];
  const isSynchronous = isReadable && parts.length <= MAX_PARTS && parts.every(isSynchronousPart);
  return {
    isSynchronous,
    mayParseDates: !isSynchronous || parts.some(({ def }) => def?.type === "date"),
    hasCodec: parts.some(({ def }) => def?.reverseTransform !== undefined),
    hasOneWayTransform: parts.some(({ def }) => def?.type === "transform"),
    isPlain: isReadable && parts.every(({ def }) => PLAIN_TYPES.includes(def?.type ?? "")),
    marked: parts.filter(isMarked),
  };
}

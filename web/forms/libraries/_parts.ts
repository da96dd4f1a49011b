/** One description for the schemas of all libraries. It has the transforms that JSON Schema lacks. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";

/** Stands for a function of the user's among the steps of a transform. */
export const FUNCTION: { readonly kind: "function" } = { kind: "function" };

/** A step of a transform. */
export type Stage = StandardSchema | typeof FUNCTION;

/** The schemas of the keys and values of an object's unnamed members. */
export interface Signature {
  readonly key?: StandardSchema;
  readonly value?: StandardSchema | undefined;
}

/** A schema whose output can differ from its input. */
export interface Transform {
  readonly kind: "transform";
  /** Absent if it takes any value. */
  readonly input?: StandardSchema | undefined;
  /** The steps after `input`. */
  readonly stages: readonly Stage[];
}

/** One level of a schema. */
export type Parts =
  | { readonly kind: "other" | "literal" | "never" }
  | {
    readonly kind: "object";
    readonly members: Readonly<Record<string, StandardSchema>>;
    readonly signatures: readonly Signature[];
    /** Whether a named member may be absent from an input. */
    isOptional?(name: string): boolean;
  }
  | {
    readonly kind: "array";
    readonly items: readonly StandardSchema[];
    readonly rest?: StandardSchema | undefined;
  }
  /** `all` is a wrapper or an intersection, and `fallback` replaces an invalid value. */
  | { readonly kind: "all" | "union" | "fallback"; readonly inner: readonly StandardSchema[] }
  | Transform;

/** The means to look into the schemas of one library. */
export interface Library {
  partsOf(schema: StandardSchema): Parts;
}

/** Tells a schema from a function. */
export function isSchema(stage: Stage | undefined): stage is StandardSchema {
  return stage !== undefined && "~standard" in stage;
}

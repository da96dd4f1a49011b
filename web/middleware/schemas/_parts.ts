/** One description for the schemas of all libraries. It has the transforms that JSON Schema lacks. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";

/** A step of a transform: another schema, or a function of the user's. */
export type Stage = StandardSchema | { run(value: unknown): unknown; readonly keepsType?: boolean };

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

type Structure =
  | { readonly kind: "other" | "literal" | "never" }
  | {
    readonly kind: "object";
    readonly members: Readonly<Record<string, StandardSchema>>;
    readonly signatures: readonly Signature[];
    /** Whether it keeps members that have no schema. */
    readonly isOpen?: boolean;
    /** Whether a named member may be absent from an input. */
    isOptional?(name: string): boolean;
  }
  | {
    readonly kind: "array";
    readonly items: readonly StandardSchema[];
    readonly rest?: StandardSchema | undefined;
    /** The items after the rest. */
    readonly last?: readonly StandardSchema[] | undefined;
    /** Whether it keeps items that have no schema. */
    readonly isOpen?: boolean;
  }
  /** `all` is a wrapper or an intersection, and `fallback` replaces an invalid value. */
  | { readonly kind: "all" | "union" | "fallback"; readonly inner: readonly StandardSchema[] }
  | Transform;

/** One level of a schema. */
export type Parts = Structure & {
  readonly isWriteOnly?: boolean;
  /** Whether it may have a transform that shows only when it runs. */
  readonly mayHideTransform?: boolean;
};

/** The means to look into the schemas of one library. */
export interface Library {
  /** Whether its validators return undeclared properties. */
  readonly keepsUndeclared: boolean;
  partsOf(schema: StandardSchema): Parts;
}

/** Tells a schema from a function. */
export function isSchema(stage: Stage | undefined): stage is StandardSchema {
  return stage !== undefined && "~standard" in stage;
}

/** Lists the schemas one level down. */
export function childrenOf(parts: Parts): readonly StandardSchema[] {
  switch (parts.kind) {
    case "object": {
      const unnamed = parts.signatures.flatMap(({ key, value }) => [key, value]);
      return [...Object.values(parts.members), ...unnamed].filter(isSchema);
    }
    case "array":
      return [...parts.items, parts.rest, ...parts.last ?? []].filter(isSchema);
    case "transform":
      return [parts.input, ...parts.stages].filter(isSchema);
    default:
      return "inner" in parts ? parts.inner : [];
  }
}

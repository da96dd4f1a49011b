/** Finds the fields of a schema that have a transform. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { childrenOf, isSchema, type Parts, type Stage, type Transform } from "./_parts.ts";
import type { SchemaTree } from "./schema_tree.ts";

/** A lazy schema can make new ones without end. */
const MAX_VISITED_SCHEMAS = 5_000;

type Place = readonly [schema: StandardSchema, path: readonly string[]];

function placesBelow(parts: Parts, path: readonly string[]): Place[] {
  if (parts.kind !== "object") {
    const inner = parts.kind === "array" ? [...path, "*"] : path;
    return childrenOf(parts).map((child) => [child, inner]);
  }

  const named = Object.entries(parts.members);
  const unnamed = childrenOf({ ...parts, members: {} });
  return [
    ...named.map(([name, member]): Place => [member, [...path, name]]),
    ...unnamed.map((child): Place => [child, [...path, "*"]]),
  ];
}

/**
 * Returns their paths, such as `cards.*.number`; an empty one stands for the whole value. The fields
 * of a part that occurs twice are listed once.
 */
export function transformFieldsOf(tree: SchemaTree, root: StandardSchema): string[] {
  return fieldsOf(tree, root, () => true);
}

/** Returns the paths of the transforms whose output would be sent with all of its properties. */
export function shapelessFieldsOf(tree: SchemaTree, root: StandardSchema): string[] {
  return fieldsOf(tree, root, (transform) => shapeOfOutput(tree, transform) === "undeclared");
}

/**
 * Returns the schema that describes a transform's output, if there is one. It is `"undeclared"` if
 * the transform is given an object or an array, and the library would let any property out.
 */
export function shapeOfOutput(
  tree: SchemaTree,
  transform: Transform,
): StandardSchema | "undeclared" | undefined {
  const { input, stages } = transform;
  const { keepsUndeclared } = tree.library;

  // Such stages leave the shape to the input, as ArkType's `narrow()` after a morph does.
  const isCheck = (stage: Stage) => isSchema(stage) && tree.partsOf(stage).kind === "other";
  if (input && keepsUndeclared && stages.length > 0 && stages.every(isCheck)) return input;

  const last = stages.at(-1) ?? input;
  if (isSchema(last) && tree.partsOf(last).kind !== "transform") return last;
  return keepsUndeclared && takesContainer(tree, transform) ? "undeclared" : undefined;
}

function takesContainer(tree: SchemaTree, { input }: Transform): boolean {
  const parts = input && tree.partsOf(input);
  if (parts?.kind === "transform") return takesContainer(tree, parts);
  return parts?.kind === "object" || parts?.kind === "array";
}

function fieldsOf(
  tree: SchemaTree,
  root: StandardSchema,
  isWanted: (transform: Transform) => boolean,
): string[] {
  const fields = new Set<string>();
  const visited = new Set<StandardSchema>();
  const places: Place[] = [[root, []]];
  for (const [schema, path] of places) {
    const parts = tree.partsOf(schema);
    if (parts.kind === "transform" && isWanted(parts)) fields.add(path.join("."));
    else if (!visited.has(schema) && visited.size < MAX_VISITED_SCHEMAS) {
      visited.add(schema);
      places.push(...placesBelow(parts, path));
    }
  }
  return [...fields];
}

import type { Tree } from "./settings.ts";

/** Returns the single values of a tree by their paths with dots. */
export function flatten(tree: Tree, path = ""): [path: string, value: string][] {
  if (tree === null) return [];
  if (typeof tree === "string") return [[path, tree]];
  if (Array.isArray(tree)) return tree.flatMap((item) => flatten(item, path));
  return Object.entries(tree).flatMap(([key, value]) =>
    flatten(value, path ? `${path}.${key}` : key)
  );
}

/** A server's mounted YAML file, as a list of settings. */
import { SettingsError, toTree, type Tree } from "../../servers/common/yaml/settings.ts";
import type { Container } from "./container.ts";

/** Returns the single values of a tree by their paths with dots. */
export function flatten(tree: Tree, path = ""): [path: string, value: string][] {
  if (tree === null) return [];
  if (typeof tree === "string") return [[path, tree]];
  if (Array.isArray(tree)) return tree.flatMap((item) => flatten(item, path));
  return Object.entries(tree).flatMap(([key, value]) =>
    flatten(value, path ? `${path}.${key}` : key)
  );
}

/** Returns the single values of a file by their paths with dots. The items of a list have the list's path. */
export function readYamlSettings(
  container: Container,
  target: string,
): [path: string, value: string][] {
  const text = container.read(target);
  try {
    return flatten(toTree(text, target));
  } catch (error) {
    if (error instanceof SettingsError) container.fail(error.message);
    throw error;
  }
}

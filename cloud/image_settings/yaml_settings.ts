/** A server's mounted YAML file, as a list of settings. */
import { flatten } from "../../servers/common/yaml/flatten.ts";
import { SettingsError, toTree } from "../../servers/common/yaml/settings.ts";
import type { Container } from "./container.ts";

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

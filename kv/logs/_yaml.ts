import { toTree, type Tree } from "../../_internal/cli/yaml.ts";
import { LogsError } from "./errors.ts";

/** Parses YAML. The parser would misread two invisible mistakes, or blame another line for them. */
export function parseYaml(text: string, name: string): Tree {
  const isOdd = (line: string) => /^ *\t\s*[^\s#]|^[ -]*(?:[\w-]+: *)?\u00a0/.test(line);
  const line = text.split("\n").findIndex(isOdd) + 1;
  if (line === 0) return toTree(text, name);
  const reason = `line ${line} has a tab or a no-break space, where YAML needs plain spaces`;
  throw new LogsError("bad_data", `Cannot load ${name}: ${reason}`);
}

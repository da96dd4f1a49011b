/** A mounted `postgresql.conf` (PostgreSQL's manual, "Parameter Interaction via the Configuration File"). */
import { posix } from "node:path";
import type { Container } from "../../image_settings/container.ts";

/** As in PostgreSQL. */
const MAX_INCLUDE_DEPTH = 10;
const BLANK = /^\s*(?:#.*)?$/;
const LINE =
  /^\s*(?<name>[\w.]+)(?:\s*=\s*|\s+)(?:'(?<quoted>(?:[^'\\]|\\.|'')*)'|(?<plain>[^\s#'=]+))\s*(?:#.*)?$/;
const ESCAPES: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };

function unquote(text: string): string {
  return text.replace(/''|\\([0-7]{1,3}|.)/g, (_, escaped = "'") => {
    if (/^[0-7]/.test(escaped)) return String.fromCharCode(parseInt(escaped, 8));
    return ESCAPES[escaped] ?? escaped;
  });
}

function includedFiles(container: Container, directive: string, target: string): string[] {
  if (directive === "include_dir") {
    return container.mounts.filesIn(target).filter((path) => path.endsWith(".conf"));
  }
  return directive === "include" || container.mounted(target) !== undefined ? [target] : [];
}

/** Returns the settings of a text in their order, by lower-case names. `fail` hears of a malformed line. */
export function parseConfig(
  text: string,
  fail: (lineNumber: number) => never,
): [name: string, value: string][] {
  return text.split(/\r?\n/).flatMap((line, index): [string, string][] => {
    if (BLANK.test(line)) return [];
    const parts = LINE.exec(line)?.groups ?? fail(index + 1);
    return [[parts["name"]!.toLowerCase(), parts["plain"] ?? unquote(parts["quoted"]!)]];
  });
}

export function isInclude(name: string): boolean {
  return /^include(?:_dir|_if_exists)?$/.test(name);
}

/** Returns the settings of a file in the container and of those that it includes, by lower-case names. */
export function readConfigFile(
  container: Container,
  target: string,
  depth = 0,
): Record<string, string> {
  if (depth > MAX_INCLUDE_DEPTH) container.fail(`${target} is included in a circle`);
  const fail = (line: number) => container.fail(`${target}:${line}: expected name = value`);

  const settings: Record<string, string> = {};
  for (const [name, value] of parseConfig(container.read(target), fail)) {
    if (!isInclude(name)) {
      settings[name] = value;
      continue;
    }

    const included = posix.resolve(posix.dirname(target), value);
    for (const path of includedFiles(container, name, included)) {
      Object.assign(settings, readConfigFile(container, path, depth + 1));
    }
  }
  return settings;
}

/** The configuration that a container gives redis-server: its file, what that includes, and its flags. */
import { posix } from "node:path";
import { globToRegExp } from "@std/path";
import type { Container } from "../../image_settings/container.ts";

/** A line of a redis.conf, or a flag. */
export interface Directive {
  /** In lower case. */
  readonly name: string;
  readonly values: readonly string[];
  /** The line of a file, as it is written. */
  readonly line?: string;
  readonly lineNumber?: number;
}

const MAX_INCLUDE_DEPTH = 16;
const WORD = /"(?<double>(?:[^"\\]|\\.)*)"|'(?<single>(?:[^'\\]|\\.)*)'|\S+/g;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

function unescape(_: string, code: string): string {
  return code.length > 1 ? String.fromCharCode(parseInt(code.slice(1), 16)) : ESCAPES[code] ?? code;
}

function parseLine(line: string): Directive {
  const [name = "", ...values] = [...line.matchAll(WORD)].map(({ 0: word, groups }) =>
    groups!["double"]?.replace(/\\(x[\da-f]{2}|.)/gi, unescape) ??
      groups!["single"]?.replaceAll("\\'", "'") ?? word
  );
  return { name: name.toLowerCase(), values, line };
}

/** Returns the lines of the files that a directive names, or else the directive itself. */
function expand(container: Container, directive: Directive, depth: number): Directive[] {
  const { name, values: [path] } = directive;
  if (name !== "include" && name !== "aclfile" || !path) return [directive];

  const target = container.resolve(path);
  const targets = !/[*?[]/.test(target) ? [target] : container.mounts.filesIn(posix.dirname(target))
    .filter((file) => globToRegExp(target).test(file));
  return targets.flatMap((file) => readFile(container, file, depth + 1));
}

/** Returns the directives of a mounted file. */
export function readFile(container: Container, target: string, depth = 0): Directive[] {
  if (depth > MAX_INCLUDE_DEPTH) container.fail(`${target} is included in a circle`);
  return container.read(target).split(/\r\n?|\n/).flatMap((line, index) => {
    if (/^\s*(?:#|$)/.test(line)) return [];
    return expand(container, { ...parseLine(line), lineNumber: index + 1 }, depth);
  });
}

/** Returns the directives of flags. As for redis-server, one argument may hold a flag with its values. */
export function directivesOfFlags(container: Container, args: readonly string[]): Directive[] {
  const directives: { name: string; values: string[] }[] = [];
  for (const arg of args) {
    const last = directives.at(-1);
    const needsValue = last?.values.length === 0 && !/^(?:save|sentinel)$/.test(last.name);
    if (arg.startsWith("--") && !needsValue) {
      const parsed = arg.slice(2).split(/\s+--/).map(parseLine);
      directives.push(...parsed.map(({ name, values }) => ({ name, values: [...values] })));
    } else if (last !== undefined) last.values.push(arg);
    else container.fail(`expected a flag of redis-server after its file, not "${arg}"`);
  }
  return directives.flatMap((directive) => expand(container, directive, 0));
}

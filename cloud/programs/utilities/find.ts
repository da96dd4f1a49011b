/** `find` with tests of a file's name, type and depth, all of which must hold. */
import { posix } from "node:path";
import { FileError } from "../_files.ts";
import { matchesGlob } from "../_patterns.ts";
import type { Process, Program } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";

/** It also ends a circle of links. */
const MAX_DEPTH = 32;

interface Found {
  readonly path: string;
  readonly depth: number;
  readonly isDirectory: boolean;
}

const TESTS: Readonly<Record<string, (found: Found, value: string) => boolean>> = {
  "-name": ({ path }, pattern) => matchesGlob(pattern, posix.basename(path)),
  "-iname": ({ path }, pattern) =>
    matchesGlob(pattern.toLowerCase(), posix.basename(path).toLowerCase()),
  "-type": ({ isDirectory }, type) => type === (isDirectory ? "d" : "f"),
  "-mindepth": ({ depth }, least) => depth >= Number(least),
  "-maxdepth": ({ depth }, most) => depth <= Number(most),
};

interface Search {
  readonly roots: readonly string[];
  readonly tests: ReadonlyMap<string, string[]>;
  /** The text after each path. */
  readonly end: string;
}

/** @throws {Unsupported} For any other test or action. */
export function parseFind({ args }: Pick<Process, "args">): Search {
  const rest = [...args];
  const roots: string[] = [];
  while (rest.length > 0 && !/^[-!(]/.test(rest[0]!)) roots.push(rest.shift()!);

  const tests = new Map<string, string[]>();
  for (let word; (word = rest.shift()) !== undefined;) {
    if (word === "-print" || word === "-print0") continue;
    if (!Object.hasOwn(TESTS, word)) throw new Unsupported(`find ${word}`);
    if (rest.length === 0) throw new Failure(`missing argument to \`${word}'`);
    tests.set(word, [...tests.get(word) ?? [], rest.shift()!]);
  }
  return {
    roots: roots.length > 0 ? roots : ["."],
    tests,
    end: args.includes("-print0") ? "\0" : "\n",
  };
}

export const find: Program = async (process) => {
  const { files, stdout, signal } = process;
  const { roots, tests, end } = parseFind(process);
  const maxDepth = Math.min(Number(tests.get("-maxdepth")?.[0] ?? MAX_DEPTH), MAX_DEPTH);
  const open = roots.map((path) => ({ path, depth: 0 })).reverse();
  for (let next; (next = open.pop());) {
    signal.throwIfAborted();
    const { path, depth } = next;
    const info = files.stat(path);
    if (info === undefined && depth === 0) throw new FileError(`'${path}'`, "ENOENT");
    const found = { path, depth, isDirectory: info?.isDirectory ?? false };
    const isMatch = [...tests].every(([test, values]) =>
      values.every((value) => TESTS[test]!(found, value))
    );
    if (isMatch) await stdout.write(path + end);

    for (const name of depth < maxDepth ? files.list(path).reverse() : []) {
      open.push({ path: path.replace(/\/?$/, () => `/${name}`), depth: depth + 1 });
    }
  }
};

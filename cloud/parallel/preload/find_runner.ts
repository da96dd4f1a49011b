import { existsSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { AVA } from "./ava.ts";
import { JEST } from "./jest/jest.ts";
import { MOCHA } from "./mocha/mocha.ts";
import { isNodeTest, NODE_TEST } from "./node_test_runner.ts";
import type { Runner } from "./runner.ts";
import { VITEST } from "./vitest.ts";

const { process } = globalThis;

const RUNNERS = [VITEST, JEST, MOCHA, AVA];
/** How far a package's program lies below its `package.json`. */
const MAX_DEPTH = 3;

export interface FoundRunner {
  readonly runner: Runner;
  readonly major: number;
  readonly root: string;
}

/** The package of a program. */
export interface Package {
  readonly name: string;
  readonly version: string;
  readonly root: string;
}

/** Returns the package whose program this process runs, if any. */
export function findPackage(): Package | undefined {
  const script = process.argv[1] ?? "";
  try {
    let root = realpathSync(existsSync(script) ? script : `${script}.js`);
    for (let depth = 0; depth < MAX_DEPTH; depth++) {
      root = dirname(root);
      const path = join(root, "package.json");
      if (existsSync(path)) return { ...JSON.parse(readFileSync(path, "utf8")), root };
    }
  } catch {
    // There is no script, or its package cannot be read: it is none of ours to lift.
  }
  return undefined;
}

/** Returns the runner that this process is, if any. */
export function findRunner(own: Package | undefined): FoundRunner | undefined {
  if (isNodeTest()) return { runner: NODE_TEST, major: parseInt(process.versions.node), root: "" };

  const runner = RUNNERS.find(({ packages }) => packages.includes(own?.name ?? ""));
  return runner && { runner, major: parseInt(own!.version), root: own!.root };
}

/** Runs one program on this commit and on earlier releases, and pins what it gives on each. */
import { assertEquals, assertNotEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { ROOT } from "../../_project.ts";

/** A checkout that a program runs on. */
export interface Release {
  /** A version such as `0.4.0`, or `now` for this commit. */
  readonly version: string;
  /** The folder of its source. */
  readonly root: string;
  /** The flags with which another Deno process imports it as `@groundwork/std/…`. */
  readonly flags: readonly string[];
  /** Returns the file of an export, such as `web` or `orm/postgres`. */
  fileOf(name: string): string;
  /** Imports an export into this process. */
  // deno-lint-ignore no-explicit-any
  load(name: string): Promise<any>;
}

/** A program's result on this commit, and on each release that it should run on. */
export interface Results {
  readonly now: unknown;
  readonly [version: string]: unknown;
}

/** A user's program, which returns what its user would see. */
export type Program = (release: Release) => unknown;

/** Registers a test, as `Deno.test` does. Pass another for a test that needs a server or a tool. */
export type Register = (name: string, run: () => Promise<void>) => void;

/** Returns the variable in which `.ci/releases` names the folder of a version. */
export function variableOf(version: string): string {
  return `GROUNDWORK_V${version.replaceAll(".", "_")}`;
}

/** Returns the checkout of a version or of `now`, if it has been unpacked. */
export function releaseOf(version: string): Release | undefined {
  const root = version === "now" ? ROOT : setting(variableOf(version));
  if (root === undefined) return undefined;

  const { exports } = JSON.parse(Deno.readTextFileSync(join(root, "deno.json")));
  const fileOf = (name: string) => join(root, exports[`./${name}`]);
  const map = STD_FLAGS[0]!.startsWith("--import-map=") ? ".ci/std_npm.json" : "deno.json";
  return {
    version,
    root,
    flags: ["--no-config", `--import-map=${join(root, map)}`],
    fileOf,
    load: (name) => import(toFileUrl(fileOf(name)).href),
  };
}

/** Registers a test for each version in `results`. A release that is not unpacked is skipped. */
export function acrossReleases(
  name: string,
  results: Results,
  program: Program,
  register: Register = Deno.test,
): void {
  for (const [version, expected] of Object.entries(results)) {
    const release = releaseOf(version);
    const title = version === "now" ? name : `${name}: on ${version}`;
    if (release === undefined) {
      Deno.test.ignore(`${title} (needs ${variableOf(version)})`, () => {});
      continue;
    }

    register(title, async () => {
      assertEquals(await program(release), expected);
    });
  }
}

/**
 * Registers the test of a line of the upgrading guide. `name` is the line's bold text, which names
 * the wrong result, and `results` has that result under the version that gave it.
 */
export function corrected(
  name: string,
  results: Results,
  program: Program,
  register: Register = Deno.test,
): void {
  const previous = Object.keys(results).filter((version) => version !== "now").sort().at(-1);
  assertNotEquals(previous, undefined, `"${name}" names no release`);
  assertNotEquals(results[previous!], results.now, `"${name}" shows no change`);
  acrossReleases(name, results, program, register);
}

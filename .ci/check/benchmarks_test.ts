/** `deno bench MODULE/` needs no flag and no peer, and ends within half a minute. */
import { assert, assertEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import * as posix from "@std/path/posix";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { importsOf } from "../_imports.ts";
import { run } from "../_programs.ts";
import { isPublished, listFiles, readConfig, ROOT } from "../_project.ts";

const MODULES = ["web", "cache", "orm", "rpc", "kv", "raft", "git", "parser"];
/** The names that `deno bench` looks for. */
const BENCHMARK = /(?:^|[/._])bench\.[cm]?[jt]sx?$/;
/** Deno gives each about half a second. */
const MAX_BENCHMARKS = 12;
/** A first run checks the types of all that it imports, at about seven seconds a megabyte. */
const MAX_SOURCE_LENGTH = 1_500_000;

const files = listFiles();
const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));
const urlOf = (path: string) => JSON.stringify(toFileUrl(join(ROOT, path)));

/** Returns the size of the source that some files lead to, and what they import from outside. */
function weigh(paths: readonly string[]): { length: number; peers: string[] } {
  const reached = new Set(paths);
  const peers: string[] = [];
  let length = 0;
  for (const path of reached) {
    const source = read(path);
    length += source.length;
    for (const specifier of importsOf(source, true)) {
      if (specifier.startsWith(".")) reached.add(posix.join(posix.dirname(path), specifier));
      else if (!/^(?:@std\/|node:)/.test(specifier)) peers.push(specifier);
    }
  }
  return { length, peers };
}

for (const module of MODULES) {
  Deno.test(`${module}/ has a few benchmarks, which run without permissions or peers`, async () => {
    const paths = files.filter((path) => path.startsWith(`${module}/`) && BENCHMARK.test(path));
    const { length, peers } = weigh(paths);
    assertEquals(peers, []);
    assert(length <= MAX_SOURCE_LENGTH, `They import ${length} characters of source`);

    using folder = temporaryFolder();
    const program = join(folder.path, "main.ts");
    const lines = [
      `import { runOnce } from ${urlOf(".ci/check/_bench_once.ts")};`,
      ...paths.map((path) => `import ${urlOf(path)};`),
      "await runOnce();",
    ];
    Deno.writeTextFileSync(program, lines.join("\n"));
    const output = await run(ROOT, [Deno.execPath(), "run", "--no-prompt", ...STD_FLAGS, program]);
    const names = output.split("\n").filter(Boolean);
    assert(names.length > 0 && names.length <= MAX_BENCHMARKS, `There are ${names.length}`);
  });
}

Deno.test("no benchmark is published", () => {
  assertEquals(files.filter((path) => BENCHMARK.test(path) && isPublished(path)), []);
  assert((readConfig()["publish"] as { exclude: string[] }).exclude.includes("**/*_bench.ts"));
});

Deno.test("a comparison in bench/ needs no permission for an optional variable, nor do its peers", () => {
  const sources = files.filter((path) => /^bench\/.*\.ts$/.test(path))
    .map((path) => ({ path, source: read(path) }))
    .filter(({ source }) => source.includes("Deno.bench("));
  assert(sources.length > 0);

  for (const { path, source } of sources) {
    assert(!source.includes("Deno.env.get("), `${path} should read variables with setting()`);
    if (!source.includes('"npm:')) continue;
    assertEquals(/^import .*/m.exec(source)?.[0], 'import "../_optional_variables.ts";', path);
  }
});

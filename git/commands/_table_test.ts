// Needs Deno: it reads the TypeScript source.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname, join } from "@std/path/posix";
import { ifAllowed, IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { main } from "./main.ts";
import { temporaryDirectory } from "../_files.ts";
import { ourGitHere } from "../tests/_test_support.ts";
import { gitCommands } from "./help.ts";
import { COMMANDS } from "./_table.ts";

const HERE = new URL("./", import.meta.url);

function readSource(path: string): string {
  return Deno.readTextFileSync(new URL(path, HERE));
}

function sources(folder: URL): Map<string, string> {
  const names = [...Deno.readDirSync(folder)].filter(({ isFile }) => isFile).map(({ name }) =>
    name
  );
  return new Map(names.map((name) => [name, Deno.readTextFileSync(new URL(name, folder))]));
}

/** The files that other folders import, and that are not commands. */
const SHARED = ["cli.ts", "help.ts", "main.ts"];

/** The options of `apply`, and the file that reads those which choose patches. */
const APPLY_OPTIONS = "../verbs/patching/apply_options.ts";
const READ_PATCHES = "../verbs/patching/read_patches.ts";

/** The files outside this folder that declare or read options of commands. */
const OPTION_FILES = [
  "../verbs/merging/merge_options.ts",
  "../verbs/option_parser.ts",
  APPLY_OPTIONS,
  "../verbs/patching/merge_patch.ts",
  READ_PATCHES,
];

/** An entry of a table of options. `key` is its last name, with the quotes. */
const OPTION_SPEC = /\{\s+names: \[[^\]]*(?<key>"[\w-]+")\](?<rest>[^}]*)\}/g;

const FILES = IS_ALLOWED ? sources(HERE) : new Map<string, string>();
const CODE = [...FILES].filter(([name]) => !name.endsWith("_test.ts"));

ifAllowed.test("every command has a file of its name, and every such file is a command", async () => {
  const aliases: Record<string, string> = {
    "annotate": "blame",
    "init-db": "init",
    "stage": "add",
  };
  const files = new Set<string>();
  for (const [name, { load }] of Object.entries(COMMANDS)) {
    const file = `${(aliases[name] ?? name).replace(/-+/g, "_")}.ts`;
    assertEquals((await load()).run, (await import(new URL(file, HERE).href)).run, name);
    files.add(file);
  }
  assertEquals(
    new Set(CODE.map(([name]) => name).filter((name) => name[0] !== "_" && !SHARED.includes(name))),
    files,
  );
});

ifAllowed.test("every option that a command takes is read, or is marked as not read", () => {
  const files = new Map([
    ...FILES,
    ...OPTION_FILES.map((path) => [path, readSource(path)] as const),
  ]);
  const importsOf = (name: string) =>
    Array.from(
      files.get(name)!.matchAll(/from "(\.[^"]+)"/g),
      ([, path]) => join(dirname(name), path!),
    );
  const names = [...files.keys()].filter((name) => !name.endsWith("_test.ts"));

  const unread = names.flatMap((name) => {
    const text = files.get(name)!;
    const imported = importsOf(name).flatMap((path) => files.get(path) ?? []);
    // A table that is exported is also read by the commands that import it.
    const importers = /^export const \w+: OptionSpecs/m.test(text)
      ? names.filter((other) => importsOf(other).includes(name)).map((other) => files.get(other)!)
      : [];
    const readers = [
      text,
      ...name === APPLY_OPTIONS ? [files.get(READ_PATCHES)!] : [],
      ...importers,
      ...imported.filter((code) => /: Options\b|typeof parseOptions/.test(code)),
    ].join().replaceAll(OPTION_SPEC, "");

    return Array.from(text.matchAll(OPTION_SPEC), (match) => match.groups!)
      .filter(({ key, rest }) => !rest!.includes("unread:") && !readers.includes(key!))
      .map(({ key }) => `${name}: ${key}`);
  });
  assertEquals(unread, []);
});

ifAllowed.test("every command is named in a test", () => {
  const tests = ["./", "../", "../tests/", "../objects/", "../refs/", "../transport/", "../lfs/"]
    .flatMap((
      folder,
    ) => [...sources(new URL(folder, HERE))]).filter(([name]) => name.endsWith("_test.ts")).join();
  assertEquals(
    Object.keys(COMMANDS).filter((name) => !new RegExp(`["\`]${name}[ "]`).test(tests)),
    [],
  );
});

ifAllowed.test("every command has a usage and an example, also outside a repository", async () => {
  using directory = temporaryDirectory();
  assertEquals(Object.keys(gitCommands(main).commands).sort(), Object.keys(COMMANDS).sort());
  for (const name of Object.keys(COMMANDS)) {
    const { code, out, err } = await ourGitHere(directory.path, name, "--help");
    assertEquals([code, err], [0, ""], name);
    assertMatch(out, new RegExp(`^.*\\.\\n\\nusage: [^]*\\nExamples:\\n.* git ${name}\\b`, "i"));
  }
});

ifAllowed.test("what is not there says so", async () => {
  using directory = temporaryDirectory();
  const git = (...args: string[]) => ourGitHere(directory.path, ...args);
  await git("init");
  assertStringIncludes((await git("daemon")).err, "not available in this Git; use 'git serve'");
  assertEquals(await git("fast-export", "--anonymize"), {
    code: 128,
    out: "",
    err: "fatal: --anonymize is not supported by this Git\n",
  });
  assertEquals((await git("repack", "-bq")).err, "");
});

ifAllowed.test("no function of a command or verb has more than 150 lines", () => {
  const verbs = ["", "packing/", "patching/"]
    .flatMap((folder) => [...sources(new URL(`../verbs/${folder}`, HERE))]);
  const long = [...CODE, ...verbs].flatMap(([name, text]) =>
    [
      /^(?:export )?(?:async )?function[^]*?^\}$/gm,
      /^ {2}(?:static |async )*[#*]?\w+\(.*[({]$[^]*?^ {0,2}\}$/gm,
    ]
      .flatMap((pattern) => text.match(pattern) ?? []).map((body) => body.split("\n"))
      .filter((lines) => lines.length > 150).map(([first]) => `${name}: ${first}`)
  );
  assertEquals(long, []);
});

ifAllowed.test("-h in place of a subcommand gives the usage, not an unknown subcommand", async () => {
  using directory = temporaryDirectory();
  await ourGitHere(directory.path, "init");
  for (const name of ["commit-graph", "maintenance", "multi-pack-index"]) {
    const { code, out, err } = await ourGitHere(directory.path, name, "-h");
    assertEquals(code, 129, name);
    assertMatch(out + err, new RegExp(`^usage: git ${name} `));
  }
});

ifAllowed.test("the usage of lfs is ours, also where the settings name git-lfs", async () => {
  using directory = temporaryDirectory();
  await ourGitHere(directory.path, "init");
  await ourGitHere(directory.path, "config", "filter.lfs.process", "git-lfs filter-process");

  const { code, out } = await ourGitHere(directory.path, "lfs", "--help");
  assertEquals(code, 0);
  assertStringIncludes(out, "usage: git lfs (install | track");
});

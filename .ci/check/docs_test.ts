import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { NAMES } from "../../cloud/command_table.ts";
import { STD_README } from "../build/jsr_packages.ts";
import { listFiles, readConfig, ROOT } from "../_project.ts";

const PAGES = listFiles().filter((path) => path.endsWith(".md"));

Deno.test("every `deno task` that the documentation names is one", () => {
  const { tasks } = JSON.parse(Deno.readTextFileSync(join(ROOT, "deno.json")));
  const unknown: string[] = [];
  for (const page of PAGES) {
    const text = Deno.readTextFileSync(join(ROOT, page));
    for (const [, name] of text.matchAll(/(?:deno task|deno@[\d.]+ task) ([a-z][\w-]*)/g)) {
      if (!Object.hasOwn(tasks, name!)) unknown.push(`${page}: ${name}`);
    }
  }
  assertEquals(unknown, []);
});

Deno.test("the list of programs has every command", () => {
  const text = Deno.readTextFileSync(join(ROOT, "docs/tools/programs.md"));
  assertEquals(NAMES.filter((name) => !text.includes(`\`${name}\``)), []);
});

Deno.test("ARCHITECTURE.md and its pages name files that exist", () => {
  const text = PAGES.filter((page) => /^(?:ARCHITECTURE|docs\/architecture\/)/.test(page))
    .map((page) => Deno.readTextFileSync(join(ROOT, page))).join("\n");
  const files = listFiles().map((path) => `/${path}`);
  const missing = [...text.matchAll(/`([\w./]+(?:\.ts|\/))`/g)].map(([, path]) => path!)
    .filter((path) => !path.includes("NAME") && !files.some((file) => file.includes(`/${path}`)));
  assertEquals(missing, []);
});

Deno.test("each entry point has a module comment, and the manual links to it", () => {
  const page = Deno.readTextFileSync(join(ROOT, "docs/reference/imports.md"));
  for (const path of Object.values(readConfig().exports)) {
    const source = Deno.readTextFileSync(join(ROOT, path));
    assert(source.includes(" * @module\n"), `${path} has no module comment`);
    assert(page.includes(`](../../${path.slice("./".length)})`), `The manual lacks ${path}`);
  }
});

Deno.test("no two paths export one file, apart from the broker's", () => {
  const byFile = Map.groupBy(Object.entries(readConfig().exports), ([, path]) => path);
  const shared = [...byFile.values()].filter(({ length }) => length > 1);
  assertEquals(shared.flat().map(([entry]) => entry), [
    "./servers/broker",
    "./servers/kafka",
    "./servers/rabbitmq",
  ]);
});

Deno.test("the package describes itself with one sentence everywhere", () => {
  const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));
  const plain = (text: string) =>
    text.replaceAll(/[*`]/g, "").replaceAll(/\s+/g, " ").toLowerCase();

  const sentence = plain(JSON.parse(read("package.json")).description);
  const paths = ["README.md", "docs/README.md", "mod.ts", STD_README];
  assertEquals(paths.filter((path) => !plain(read(path)).includes(sentence)), []);
});

Deno.test("each folder of servers/ has a README, and a row in ARCHITECTURE.md", () => {
  const map = Deno.readTextFileSync(join(ROOT, "ARCHITECTURE.md"));
  const folders = [...Deno.readDirSync(join(ROOT, "servers"))].filter((entry) => entry.isDirectory);
  assert(folders.length > 0);

  for (const { name } of folders) {
    assert(PAGES.includes(`servers/${name}/README.md`), `servers/${name} has no README`);
    assert(map.includes(`| \`servers/${name}/\``), `ARCHITECTURE.md lacks servers/${name}`);
  }
});

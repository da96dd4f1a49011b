import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { NAMES } from "../../cloud/command_table.ts";
import { STD_README } from "../build/jsr_packages.ts";
import { DENO_APP_FOLDER, listFiles, readConfig, ROOT } from "../_project.ts";

const PAGES = listFiles().filter((path) => path.endsWith(".md"));
const BOARD_GUIDE = "docs/guides/deno_app.md";
/** A block of code, and the file that its first line names, if any. */
const EXCERPT = /^```tsx? .*\n(?:\/\/ (?<file>\w+\.tsx?)\n)?(?<code>[^]*?)^```$/gm;

Deno.test("every `deno task` that the documentation names is one", () => {
  const unknown: string[] = [];
  for (const page of PAGES) {
    const folder = page === BOARD_GUIDE ? DENO_APP_FOLDER : ".";
    const { tasks } = JSON.parse(Deno.readTextFileSync(join(ROOT, folder, "deno.json")));
    const text = Deno.readTextFileSync(join(ROOT, page));
    for (const [, name] of text.matchAll(/(?:deno task|deno@[\d.]+ task) ([a-z][\w-]*)/g)) {
      if (!Object.hasOwn(tasks, name!)) unknown.push(`${page}: ${name}`);
    }
  }
  assertEquals(unknown, []);
});

Deno.test("each excerpt in the board's guide is in the file that it names", () => {
  const withoutSpaces = (code: string) => code.replaceAll(/\s/g, "");
  const excerpts = [...Deno.readTextFileSync(join(ROOT, BOARD_GUIDE)).matchAll(EXCERPT)];
  assert(excerpts.length > 0);

  for (const { groups } of excerpts) {
    const { file, code } = groups!;
    assert(file !== undefined, `This excerpt names no file:\n${code}`);
    const source = Deno.readTextFileSync(join(ROOT, DENO_APP_FOLDER, file));
    assert(withoutSpaces(source).includes(withoutSpaces(code!)), `${file} lacks:\n${code}`);
  }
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

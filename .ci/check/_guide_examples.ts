/** The pages of the modules' guides, and their examples as files that can be type-checked. */
import { dirname, join } from "@std/path";
import { LIBRARIES } from "../build/jsr_packages.ts";
import { listFiles, ROOT } from "../_project.ts";
import { hasSetup, pageExamples } from "../test/page_examples.ts";

/** The pages of a guide that do not begin with the module's name. */
const OTHER_PAGES: Readonly<Record<string, string>> = { web: "|openapi", orm: "|migrations" };
const PACKAGE_SPECIFIER = /(?<=\bfrom "|\bimport[ (]")@(?:groundwork|std)\/[^"]*/g;

const files = listFiles();
const read = (path: string): string => Deno.readTextFileSync(join(ROOT, path));

/** Lists the pages of a module's guide. */
export function pagesOf(module: string): string[] {
  const pattern = new RegExp(`^docs/libraries/(?:${module}${OTHER_PAGES[module] ?? ""})\\w*\\.md$`);
  return files.filter((path) => pattern.test(path));
}

/** Lists the pages of all guides, and the others that have a setup, which `deno check --doc` cannot join. */
export function pagesToWrite(): string[] {
  const withSetup = files.filter((path) => path.endsWith(".md") && hasSetup(read(path)));
  return [...new Set([...LIBRARIES.flatMap(pagesOf), ...withSetup])];
}

/** The page whose examples are the files of one project. */
export const PROJECT_PAGE = "docs/guides/deno_test.md";

/** A block whose first line is a comment with the file's name. */
const NAMED_FILE = /^```\w+(?: ignore)?\n(?:\/\/|--) (?<name>[\w/]+\.\w+)\n(?<code>.*?)^```$/gms;

/** Writes the files of {@linkcode PROJECT_PAGE}, and returns their paths. */
export function writeProject(folder: string): string[] {
  return Array.from(read(PROJECT_PAGE).matchAll(NAMED_FILE), ({ groups }) => {
    const path = join(folder, groups!["name"]!);
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(
      path,
      groups!["code"]!.replace(PACKAGE_SPECIFIER, (name) => import.meta.resolve(name)),
    );
    return path;
  });
}

/** Writes each example of some pages as a file whose name tells its place. */
export function writeExamples(folder: string, pages: readonly string[]): string[] {
  return pages.flatMap((page) =>
    pageExamples(read(page)).filter(({ isTypeScript }) => isTypeScript).map(({ line, source }) => {
      const path = join(folder, `${page.replaceAll("/", "_")}.${line}.ts`);
      Deno.writeTextFileSync(
        path,
        source.replace(PACKAGE_SPECIFIER, (name) => import.meta.resolve(name)),
      );
      return path;
    })
  );
}

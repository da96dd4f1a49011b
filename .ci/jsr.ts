/**
 * Writes the package for JSR to the new folder that the argument names. Fails if JSR
 * would refuse it for its size, which `deno publish --dry-run` does not check.
 */
import { dirname, join } from "@std/path";
import { readPublished } from "./_browser_files.ts";
import { measure } from "./_package_size.ts";
import { withoutPrivateComments } from "./_private_comments.ts";
import { listPublished, readConfig } from "./_project.ts";

/** JSR's limit on the sum of the files' lengths. */
const MAX_BYTES = 20 * 1024 * 1024;
const ONLY_FOR_NPM = "_internal/node/";

/** The text of each file of the package, by its path. */
export function jsrFiles(): Map<string, string> {
  const read = (path: string) => [path, readPublished(path)] as const;
  const files = listPublished().filter((path) => !path.startsWith(ONLY_FOR_NPM)).map(read);
  const sources = new Map(files.filter(([path]) => path.endsWith(".ts")));
  const entries = Object.values(readConfig().exports);
  return new Map([...files, ...withoutPrivateComments(sources, entries)]);
}

/** Fills an empty folder, and returns whether the package is within the limit. */
export function writeJsrPackage(folder: string): boolean {
  for (const [path, text] of jsrFiles()) {
    Deno.mkdirSync(dirname(join(folder, path)), { recursive: true });
    Deno.writeTextFileSync(join(folder, path), text);
  }

  const { bytes, files } = measure(folder);
  const size = `The package for JSR has ${bytes} bytes in ${files} files`;
  if (bytes > MAX_BYTES) console.error(`${size}, over the limit of ${MAX_BYTES}`);
  else console.log(`${size}, ${MAX_BYTES - bytes} below the limit`);
  return bytes <= MAX_BYTES;
}

if (import.meta.main) {
  const [folder] = Deno.args;
  if (folder === undefined) {
    console.error("Usage: deno task jsr FOLDER");
    Deno.exit(2);
  }
  Deno.mkdirSync(folder);
  Deno.exit(writeJsrPackage(folder) ? 0 : 1);
}

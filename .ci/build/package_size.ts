/** The size of the installed npm package, and its limits. As a program, it checks a folder. */
import { join } from "@std/path";
import { readdirSync, statSync } from "node:fs";

export interface PackageSize {
  /** The sum of the files' lengths, which npm calls the unpacked size. */
  bytes: number;
  files: number;
}

const SIZE_LIMITS: PackageSize = { bytes: 30_000_000, files: 3_000 };

/** Measures a package's folder, without the code cache that running it has left there. */
export function measure(root: string): PackageSize {
  const sizes = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((path) => !path.startsWith("node_modules"))
    .map((path) => statSync(join(root, path)))
    .flatMap((stats) => stats.isFile() ? [stats.size] : []);
  return { bytes: sizes.reduce((sum, size) => sum + size, 0), files: sizes.length };
}

export function describeSize({ bytes, files }: PackageSize): string {
  return `${(bytes / 1e6).toFixed(1)} MB in ${files} files`;
}

/** Throws if a package is over a limit. */
export function checkSize(size: PackageSize): void {
  if (size.bytes <= SIZE_LIMITS.bytes && size.files <= SIZE_LIMITS.files) return;
  throw new Error(
    `The package installs ${describeSize(size)}, and its limit is ${describeSize(SIZE_LIMITS)}`,
  );
}

if (import.meta.main) checkSize(measure(Deno.args[0]!));

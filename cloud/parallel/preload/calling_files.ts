import { isAbsolute } from "node:path";
import { fileURLToPath } from "node:url";

// Tests replace these too.
const { Error } = globalThis;
const { set } = Reflect;

const ALL_FRAMES = 100;
/** Enough to get past the preload's own. */
const NEAREST_FRAMES = 6;
const IN_PACKAGE = /[\\/]node_modules[\\/]/;
const OF_VITEST = /[\\/]node_modules[\\/](?:vitest|@vitest|vite-node|vite|tinypool)[\\/]/;

function fileOf(frame: NodeJS.CallSite): string {
  const file = frame.getFileName() ?? "";
  return file.startsWith("file:") ? fileURLToPath(file) : file;
}

/** Returns the files of the functions that have called the preload, the innermost first. */
export function callingFiles(maxFrames = ALL_FRAMES): string[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  set(Error, "stackTraceLimit", maxFrames);
  set(Error, "prepareStackTrace", (_error: Error, frames: unknown) => frames);
  const frames: unknown = new Error().stack;
  set(Error, "stackTraceLimit", stackTraceLimit);
  set(Error, "prepareStackTrace", prepareStackTrace);

  // A test may have frozen `Error`.
  if (!Array.isArray(frames)) return [];
  const [preload, ...files] = frames.map(fileOf);
  return files.filter((file) => file !== preload && file !== "");
}

/** Returns the file of the function that has called the preload, or an empty text. */
export function findCallingFile(): string {
  return callingFiles(NEAREST_FRAMES)[0] ?? "";
}

/** Tells whether a path is that of a file outside of all packages. */
export function isProjectFile(path: string): boolean {
  return isAbsolute(path) && !IN_PACKAGE.test(path);
}

/** Tells whether a file is a part of Node.js or of Vitest. */
export function isOfRuntime(path: string): boolean {
  return path.startsWith("node:") || OF_VITEST.test(path);
}

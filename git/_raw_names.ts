/**
 * Files whose names are not UTF-8. No call of Deno reaches them, so the shell does: a process for
 * each operation.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, toByteString } from "./_bytes.ts";
import {
  type DirectoryEntry,
  isAbsolute,
  lstat,
  readLink,
  stat,
  temporaryDirectory,
} from "./_files.ts";
import { currentProcess } from "./_process.ts";
import { runProgram, shellCommand, shellQuote } from "./_program.ts";

/** Whether a path has bytes that are not UTF-8. */
export function isRawName(path: ByteString): boolean {
  const text = decodeText(path);
  return text !== path && encodeText(text) !== path;
}

/** Runs a script with the path in `$p`; returns its output, or `undefined` when it fails. */
export function onRawName(
  path: ByteString,
  script: ByteString,
  input?: Uint8Array,
): Uint8Array | undefined {
  const absolute = isAbsolute(path) ? path : `${encodeText(currentProcess().cwd())}/${path}`;
  const octal = absolute.replace(
    /[^\w/]/g,
    (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`,
  );
  try {
    // The dot keeps line feeds at the end of the name.
    const command = shellCommand(`p=$(printf '${octal}.'); p=\${p%.}; ${script}`);
    const { code, stdout } = runProgram(command, { input, stdout: "capture", stderr: "capture" });
    return code === 0 ? stdout : undefined;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound || (error as Error).name === "NotCapable") {
      return undefined;
    }
    throw error;
  }
}

/** `lstat` of such a path, by way of a link that has a plain name. */
export function lstatRawName(path: ByteString): Deno.FileInfo | undefined {
  using directory = temporaryDirectory();
  const [link, alias] = [`${directory.path}/link`, `${directory.path}/alias`];
  onRawName(
    path,
    `if [ -L "$p" ]; then ln -s x ${shellQuote(link)}; else ln -s "$p" ${shellQuote(alias)}; fi`,
  );
  const info = lstat(link);
  if (info === undefined) return stat(alias);
  return { ...info, size: readLink(path).length, mtime: new Date(0) };
}

/** The entries of a directory with their exact names. */
export function listRawNames(path: ByteString): DirectoryEntry[] | undefined {
  const out = onRawName(
    path,
    `cd "$p" && for f in * .[!.]* ..?*; do
    if [ -L "$f" ]; then t=l; elif [ -d "$f" ]; then t=d; elif [ -f "$f" ]; then t=f; else continue; fi
    printf '%s%s/' $t "$f"
  done`,
  );
  return out && toByteString(out).split("/").slice(0, -1).map((line) => ({
    name: line.slice(1),
    isDirectory: line[0] === "d",
    isSymlink: line[0] === "l",
    isFile: line[0] === "f",
  }));
}

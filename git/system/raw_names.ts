/**
 * Files whose names are not UTF-8. No call of Deno reaches them, so the shell does: a process for
 * each operation.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, toByteString } from "../_bytes.ts";
import type { DirectoryEntry } from "../_files.ts";
import { currentProcess } from "../_process.ts";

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
  const absolute = path.startsWith("/") ? path : `${encodeText(currentProcess().cwd())}/${path}`;
  const octal = absolute.replace(
    /[^\w/]/g,
    (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`,
  );
  // A synchronous child cannot be fed through a pipe, so its input is a file.
  const file = input && Deno.makeTempFileSync();
  try {
    if (file && input) Deno.writeFileSync(file, input);
    // The dot keeps line feeds at the end of the name.
    const line = `exec <"$1"; p=$(printf '${octal}.'); p=\${p%.}; ${script}`;
    const args = ["-c", decodeText(line), "git", file ?? "/dev/null"];
    const { code, stdout } = new Deno.Command("/bin/sh", { args }).outputSync();
    return code === 0 ? stdout : undefined;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  } finally {
    if (file) Deno.removeSync(file);
  }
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
